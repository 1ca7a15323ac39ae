package integration

import (
	"io"
	"net"
	"sync"
)

// A bridge stands between clients and one member, on an address that stays while the member is down.
type bridge struct {
	listener net.Listener
	target   string

	mu          sync.Mutex
	changed     *sync.Cond
	connections map[net.Conn]net.Conn
	isPaused    bool
	isBlackhole bool
	isClosed    bool
	relays      sync.WaitGroup
}

func newBridge(target string) (*bridge, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	b := &bridge{listener: listener, target: target, connections: map[net.Conn]net.Conn{}}
	b.changed = sync.NewCond(&b.mu)
	b.relays.Go(b.accept)
	return b, nil
}

func (b *bridge) address() string { return b.listener.Addr().String() }

func (b *bridge) accept() {
	for {
		outside, err := b.listener.Accept()
		if err != nil {
			return
		}
		b.relays.Go(func() { b.relay(outside) })
	}
}

func (b *bridge) relay(outside net.Conn) {
	defer outside.Close()
	b.mu.Lock()
	for b.isPaused && !b.isClosed {
		b.changed.Wait()
	}
	b.mu.Unlock()
	inside, err := net.Dial("tcp", b.target)
	if err != nil {
		return
	}
	defer inside.Close()
	b.mu.Lock()
	if b.isClosed {
		b.mu.Unlock()
		return
	}
	b.connections[outside] = inside
	b.mu.Unlock()
	var directions sync.WaitGroup
	for _, pair := range [][2]net.Conn{{outside, inside}, {inside, outside}} {
		directions.Go(func() {
			_, _ = io.Copy(swallower{b, pair[0]}, pair[1])
			outside.Close()
			inside.Close()
		})
	}
	directions.Wait()
	b.mu.Lock()
	delete(b.connections, outside)
	b.mu.Unlock()
}

// A swallower passes on what it is given, unless its bridge is a black hole.
type swallower struct {
	bridge *bridge
	to     net.Conn
}

func (s swallower) Write(bytes []byte) (int, error) {
	s.bridge.mu.Lock()
	isLost := s.bridge.isBlackhole
	s.bridge.mu.Unlock()
	if isLost {
		return len(bytes), nil
	}
	return s.to.Write(bytes)
}

// DropConnections cuts those that are open; new ones are taken.
func (b *bridge) DropConnections() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for outside, inside := range b.connections {
		outside.Close()
		inside.Close()
	}
}

func (b *bridge) set(change func()) {
	b.mu.Lock()
	change()
	b.mu.Unlock()
	b.changed.Broadcast()
}

// PauseConnections lets new connections wait until UnpauseConnections.
func (b *bridge) PauseConnections()   { b.set(func() { b.isPaused = true }) }
func (b *bridge) UnpauseConnections() { b.set(func() { b.isPaused = false }) }

// Blackhole loses all bytes and keeps the connections.
func (b *bridge) Blackhole()   { b.set(func() { b.isBlackhole = true }) }
func (b *bridge) Unblackhole() { b.set(func() { b.isBlackhole = false }) }

func (b *bridge) Close() {
	b.set(func() { b.isClosed = true })
	b.listener.Close()
	b.DropConnections()
	b.relays.Wait()
}
