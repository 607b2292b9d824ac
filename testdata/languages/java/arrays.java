// Reads COUNT and MIB, keeps COUNT arrays of MIB MiB each, and prints COUNT. It also makes garbage,
// so that the young generation is in use beside the arrays.
import java.util.*;

public class Main {
    public static void main(String[] args) {
        Scanner in = new Scanner(System.in);
        long[][] arrays = new long[in.nextInt()][];
        int length = (int) Math.min(in.nextLong() << 17, Integer.MAX_VALUE);
        for (int i = 0; i < arrays.length; i++) {
            arrays[i] = new long[length];
            Arrays.fill(arrays[i], 1);
        }
        TreeMap<Integer, String> recent = new TreeMap<>();
        for (int i = 0; i < 300_000; i++) recent.put(i % 1000, String.format("%d", i));
        System.out.println(Arrays.stream(arrays).mapToLong(array -> array[recent.size()]).sum());
    }
}
