// Three quarters of the memory limit, and a thread with a large stack.
var bytes = new byte[192 << 20];
Array.Fill(bytes, (byte)42);
var queue = new PriorityQueue<int, int>([(bytes.Last(), 0)]);
var thread = new Thread(() => Console.WriteLine(queue.Dequeue()), 1 << 28);
thread.Start();
thread.Join();
