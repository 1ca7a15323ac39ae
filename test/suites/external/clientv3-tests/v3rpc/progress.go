// Package v3rpc stands in for the server's package of this name. Its interval is a flag of the members here.
package v3rpc

import "time"

func GetProgressReportInterval() time.Duration { return 3 * time.Second }

func SetProgressReportInterval(time.Duration) {}
