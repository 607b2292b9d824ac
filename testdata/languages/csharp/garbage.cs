// Keeps KEPT blocks of about MIB MiB each while it creates COUNT. The input is KIND MIB KEPT COUNT.
using System;

class Program {
    static object Create(string kind, int mib, int i) {
        if (kind == "arrays") {
            var array = new int[mib << 18];
            for (int n = 0; n < array.Length; n += 512) array[n] = i;
            return array;
        }
        object list = null;
        for (int n = 0; n < (mib << 20) / 40; n++) list = new object[] {list};
        return list;
    }

    static void Main() {
        var words = Console.ReadLine().Split();
        int mib = int.Parse(words[1]), kept = int.Parse(words[2]), count = int.Parse(words[3]);
        var blocks = new object[kept];
        for (int i = 0; i < count; i++) blocks[i % kept] = Create(words[0], mib, i);
        Console.WriteLine(blocks.Length);
    }
}
