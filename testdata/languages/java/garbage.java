// Keeps KEPT blocks of about MIB MiB each while it creates COUNT. The input is KIND MIB KEPT COUNT.
import java.util.*;

public class Main {
    static Object create(String kind, int mib, int i) {
        if (kind.equals("arrays")) {
            int[] array = new int[mib << 18];
            Arrays.fill(array, i);
            return array;
        }
        Object list = null;
        for (int n = 0; n < (mib << 20) / 24; n++) list = new Object[] {list};
        return list;
    }

    public static void main(String[] args) {
        Scanner in = new Scanner(System.in);
        String kind = in.next();
        int mib = in.nextInt(), kept = in.nextInt(), count = in.nextInt();
        Object[] blocks = new Object[kept];
        for (int i = 0; i < count; i++) blocks[i % kept] = create(kind, mib, i);
        System.out.println(blocks.length);
    }
}
