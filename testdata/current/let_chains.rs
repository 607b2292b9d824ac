fn main() {
    if let Ok(number) = "42".parse::<i32>()
        && number > 0
    {
        println!("{number}");
    }
}
