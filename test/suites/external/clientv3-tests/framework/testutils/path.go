// Package testutils stands in for the package of this name in etcd's tests.
package testutils

import "path/filepath"

func MustAbsPath(path string) string {
	absolute, err := filepath.Abs(path)
	if err != nil {
		panic(err)
	}
	return absolute
}
