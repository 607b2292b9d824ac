-- Keeps KEPT blocks of about MIB MiB each while it creates COUNT. The input is KIND MIB KEPT COUNT.
local kind, mib, kept, count = io.read():match("(%a+) (%d+) (%d+) (%d+)")
local function create(i)
  local block = {}
  if kind == "arrays" then
    for n = 1, mib * 65536 do block[n] = i end
  else
    for _ = 1, mib * 1048576 // 112 do block = { i, block } end
  end
  return block
end
local blocks = {}
for i = 0, count - 1 do blocks[i % kept + 1] = create(i) end
print(#blocks)
