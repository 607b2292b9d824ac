// Reads COUNT and MIB, keeps COUNT arrays of MIB MiB each, and prints COUNT.
fun main() {
    val (count, mib) = readLine()!!.split(" ").map { it.toLong() }
    val length = minOf(mib shl 17, Int.MAX_VALUE.toLong()).toInt()
    val arrays = List(count.toInt()) { LongArray(length) { 1L } }
    val recent = HashMap<Int, String>()
    for (i in 0 until 1_000_000) recent[i % 1000] = "value $i"
    println(arrays.map { it[recent.size] }.sum())
}
