// Reads COUNT and MIB, keeps COUNT arrays of MIB MiB each, and prints COUNT.
package main

import "fmt"

func main() {
	var count, mib int
	fmt.Scan(&count, &mib)
	arrays := make([][]int64, count)
	for i := range arrays {
		arrays[i] = make([]int64, mib<<17)
		for j := range arrays[i] {
			arrays[i][j] = 1
		}
	}
	recent := map[int]string{}
	for i := 0; i < 1000000; i++ {
		recent[i%1000] = fmt.Sprint("value ", i)
	}
	var sum int64
	for _, array := range arrays {
		sum += array[len(recent)]
	}
	fmt.Println(sum)
}
