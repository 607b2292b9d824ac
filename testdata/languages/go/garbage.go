// Keeps KEPT blocks of about MIB MiB each while it creates COUNT. The input is KIND MIB KEPT COUNT.
package main

import "fmt"

type node struct {
	values []int64
	next   *node
}

func create(kind string, mib int) *node {
	block := &node{}
	if kind == "arrays" {
		block.values = make([]int64, mib<<17)
		for n := range block.values {
			block.values[n] = 1
		}
		return block
	}
	for n := 0; n < mib<<15; n++ {
		block = &node{next: block}
	}
	return block
}

func main() {
	var kind string
	var mib, kept, count int
	fmt.Scan(&kind, &mib, &kept, &count)
	blocks := make([]*node, kept)
	for i := 0; i < count; i++ {
		blocks[i%kept] = create(kind, mib)
	}
	fmt.Println(len(blocks))
}
