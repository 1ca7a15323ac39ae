package main

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
)

const (
	textBytes      = 4 << 20
	suffixBytesMax = 15
)

// text consists of random hexadecimal digits. Key suffixes and values are parts of it.
var text string

func drawText() {
	random := rand.New(rand.NewPCG(*seed, 0))
	digits := make([]byte, textBytes)
	for at := range digits {
		digits[at] = "0123456789abcdef"[random.IntN(16)]
	}
	text = string(digits)
}

// draw returns a number that depends only on the seed and the name.
func draw(name string) uint64 {
	hash := fnv.New64a()
	hash.Write([]byte(name))
	var random rand.PCG
	random.Seed(*seed, hash.Sum64())
	return random.Uint64()
}

func drawPart(name string, bytesMin, bytesMax int) string {
	drawn := draw(name)
	length := bytesMin + int(drawn>>32)%(bytesMax-bytesMin+1)
	return text[int(uint32(drawn))%(textBytes-length):][:length]
}

// keyAt returns a key of random length. Keys sort by index, and none is a prefix of another.
func keyAt(prefix string, index int) string {
	start := fmt.Sprintf("%s%08d", prefix, index)
	return start + drawPart(start, 0, suffixBytesMax)
}

// randomKey returns one of the first count keys, always the same for one request number.
func randomKey(prefix string, count, request int) string {
	return keyAt(prefix, int(draw(fmt.Sprint(request))%uint64(count)))
}

// valueOf returns the value of a key, whose size is within a quarter of meanBytes.
func valueOf(key string, meanBytes int) string {
	return drawPart(key, meanBytes-meanBytes/4, meanBytes+meanBytes/4)
}
