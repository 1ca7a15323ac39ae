package main

import (
	"os"
	"strconv"
	"strings"
)

const microsecondsPerTick = 10_000

// usage is what each member has consumed, from /proc.
type usage []struct{ cpuMicroseconds, mainThreadMicroseconds, anonymousMB float64 }

func numberAt(text string, index int) float64 {
	return must(strconv.ParseFloat(strings.Fields(text)[index], 64))
}

func cpuMicroseconds(directory string) float64 {
	stat := string(must(os.ReadFile(directory + "/stat")))
	fields := stat[strings.LastIndex(stat, ")")+1:]
	return (numberAt(fields, 11) + numberAt(fields, 12)) * microsecondsPerTick
}

func readUsage() usage {
	ids := strings.Split(*pids, ",")
	members := make(usage, len(ids))
	for at, pid := range ids {
		directory := "/proc/" + pid
		_, anonymous, _ := strings.Cut(string(must(os.ReadFile(directory+"/status"))), "RssAnon:")
		members[at].cpuMicroseconds = cpuMicroseconds(directory)
		members[at].mainThreadMicroseconds = cpuMicroseconds(directory + "/task/" + pid)
		members[at].anonymousMB = numberAt(anonymous, 0) * 1024 / 1e6
	}
	return members
}

// perUpdateSince sums the CPU time of all members. The other results are those of the busiest or
// largest member.
func (now usage) perUpdateSince(before usage, updates int64) map[string]float64 {
	var cpu, mainThread, memory float64
	for at, member := range now {
		cpu += member.cpuMicroseconds - before[at].cpuMicroseconds
		mainThread = max(mainThread, member.mainThreadMicroseconds-before[at].mainThreadMicroseconds)
		memory = max(memory, member.anonymousMB)
	}
	return map[string]float64{
		"cpuMicroseconds":        cpu / float64(updates),
		"mainThreadMicroseconds": mainThread / float64(updates),
		"anonymousMB":            memory,
	}
}
