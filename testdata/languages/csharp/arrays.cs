// Reads COUNT and MIB, keeps COUNT arrays of MIB MiB each, and prints COUNT.
using System;
using System.Linq;

class Program {
    static void Main() {
        long[] numbers = Console.ReadLine().Split(' ').Select(long.Parse).ToArray();
        var arrays = new long[numbers[0]][];
        for (int i = 0; i < arrays.Length; i++) {
            arrays[i] = new long[Math.Min(numbers[1] << 17, int.MaxValue)];
            for (int j = 0; j < arrays[i].Length; j++) arrays[i][j] = 1;
        }
        var recent = new string[1000];
        for (int i = 0; i < 1000000; i++) recent[i % 1000] = "value " + i;
        Console.WriteLine(arrays.Sum(array => array[recent.Length]));
    }
}
