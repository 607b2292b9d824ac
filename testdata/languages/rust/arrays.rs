//! Reads COUNT and MIB, keeps COUNT arrays of MIB MiB each, and prints COUNT.

fn main() {
    let line = std::io::read_to_string(std::io::stdin()).unwrap();
    let numbers: Vec<usize> = line.split_whitespace().map(|word| word.parse().unwrap()).collect();
    let arrays: Vec<Vec<u64>> = (0..numbers[0]).map(|_| vec![1; numbers[1] << 17]).collect();
    let arrays = std::hint::black_box(arrays);
    println!("{}", arrays.iter().map(|array| array[numbers[1]]).sum::<u64>());
}
