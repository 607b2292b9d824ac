package main

import "testing"

func TestSum(t *testing.T) {
	sum := 0
	for number := range 4 {
		sum += max(number, 1)
	}
	if sum != 7 {
		t.Fail()
	}
}
