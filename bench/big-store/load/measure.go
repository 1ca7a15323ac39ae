package main

import (
	"encoding/json"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	ticksPerSecond = 100
	sectorBytes    = 512
	// A member is idle once it uses at most idleCPUSeconds in one idleInterval.
	idleInterval     = 300 * time.Millisecond
	idleCPUSeconds   = 0.03
	idleIntervalsMax = 200
)

type result struct {
	Name       string   `json:"name"`
	Value      float64  `json:"value"`
	Unit       string   `json:"unit"`
	CPUSeconds *float64 `json:"cpuSeconds,omitempty"`
	WrittenMB  *float64 `json:"writtenMB,omitempty"`
}

func report(measured result) {
	must(0, json.NewEncoder(os.Stdout).Encode(measured))
}

func milliseconds(duration time.Duration) float64 {
	return float64(duration.Microseconds()) / 1000
}

func numberAt(text string, index int) float64 {
	return must(strconv.ParseFloat(strings.Fields(text)[index], 64))
}

// sumOverMembers adds up a value from one file in the /proc directory of each member.
func sumOverMembers(file string, valueOf func(text string) float64) (sum float64) {
	for pid := range strings.SplitSeq(*pids, ",") {
		sum += valueOf(string(must(os.ReadFile("/proc/" + pid + "/" + file))))
	}
	return sum
}

func cpuSeconds() float64 {
	return sumOverMembers("stat", func(text string) float64 {
		fields := text[strings.LastIndex(text, ")")+1:]
		return (numberAt(fields, 11) + numberAt(fields, 12)) / ticksPerSecond
	})
}

// bytesWritten counts the writes of the whole device, including the file system's journal, or
// without -device-stat those of the members.
func bytesWritten() float64 {
	if *deviceStat == "" {
		return sumOverMembers("io", func(text string) float64 {
			_, written, _ := strings.Cut(text, "\nwrite_bytes:")
			return numberAt(written, 0)
		})
	}
	syscall.Sync()
	return numberAt(string(must(os.ReadFile(*deviceStat))), 6) * sectorBytes
}

func waitUntilIdle() {
	for range idleIntervalsMax {
		before := cpuSeconds()
		time.Sleep(idleInterval)
		if cpuSeconds()-before <= idleCPUSeconds {
			return
		}
	}
}

// measure reports the duration of work. CPU time and disk writes also include the background work
// that follows, until the members are idle.
func measure(name string, work func()) {
	measureAlongside(name, work, func() func() { return func() {} })
}

// measureAlongside runs another load from the start of work until the members are idle. That
// excludes the system-wide syncs of bytesWritten, which would stall it.
func measureAlongside(name string, work func(), startLoad func() (stop func())) {
	cpuBefore, writtenBefore := cpuSeconds(), bytesWritten()
	stopLoad, start := startLoad(), time.Now()
	work()
	duration := time.Since(start)
	waitUntilIdle()
	stopLoad()
	cpu, written := cpuSeconds()-cpuBefore, (bytesWritten()-writtenBefore)/1e6
	report(result{name, milliseconds(duration), "ms", &cpu, &written})
}

// measureWithSmallPuts also reports the highest latency of small puts on another connection.
func measureWithSmallPuts(name string, work func()) {
	client := connect()
	defer client.Close()
	var slowest time.Duration
	measureAlongside(name, work, func() func() {
		var done atomic.Bool
		var group sync.WaitGroup
		group.Go(func() {
			for !done.Load() {
				start := time.Now()
				// A put that times out counts with its latency.
				_, _ = client.Put(ctx, "/leader", "me")
				slowest = max(slowest, time.Since(start))
				time.Sleep(10 * time.Millisecond)
			}
		})
		return func() {
			done.Store(true)
			group.Wait()
		}
	})
	report(result{Name: name + ": slowest small put", Value: milliseconds(slowest), Unit: "ms"})
}
