# Keeps KEPT blocks of about MIB MiB each while it creates COUNT. The input is KIND MIB KEPT COUNT.
kind, *numbers = gets.split
mib, kept, count = numbers.map(&:to_i)
blocks = []
count.times do |i|
  blocks[i % kept] = kind == "arrays" ? Array.new(mib << 17, i) : Array.new((mib << 20) / 48) { [i] }
end
puts blocks.size
