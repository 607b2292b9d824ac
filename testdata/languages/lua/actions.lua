local function deep(n)
  if n == 0 then return 0 end
  return 1 + deep(n - 1)
end

local action, a, b = string.match(io.read("l"), "^(%S+) ?(%S*) ?(%S*)")
a, b = math.tointeger(tonumber(a)), math.tointeger(tonumber(b))
if action == "hello" then print("Hello, world!")
elseif action == "sum" then print(a + b)
elseif action == "wide" then print(a * b)
elseif action == "lines" then
  local sum = 0
  for line in io.lines() do sum = sum + math.tointeger(tonumber(line)) end
  print(sum)
elseif action == "output" then for _ = 1, a do print("0123456789") end
elseif action == "exit" then os.exit(a)
elseif action == "crash" then error("as asked")
elseif action == "deep" then print(deep(a))
elseif action == "memory" then
  local all = {}
  while true do all[#all + 1] = string.rep("x", 1048576) .. #all end
elseif action == "loop" then while true do end
end
