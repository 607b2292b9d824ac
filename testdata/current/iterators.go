package main

import (
	"fmt"
	"maps"
	"slices"
)

func main() {
	seen := map[int]bool{}
	for number := range 43 {
		seen[number] = true
	}
	fmt.Println(slices.Max(slices.Collect(maps.Keys(seen))))
}
