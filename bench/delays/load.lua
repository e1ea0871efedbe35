-- The client of both sides. Each thread logs when its transactions ended and how long they took, in seconds.
sysbench.cmdline.options = {
  shape = {"insert, transaction or transfer", "insert"},
  setup = {"the first statement of a connection", "SELECT 1"},
  logs = {"the directory of the logs", "."},
}

local ffi = require("ffi")
ffi.cdef("int clock_gettime(int, int64_t *);")
local CLOCK_MONOTONIC, time = 1, ffi.new("int64_t[2]")
local INSERT = "INSERT INTO history (note) VALUES ('" .. ("0123456789"):rep(18) .. "')"
local session, log, origin, previous

local function now()
  ffi.C.clock_gettime(CLOCK_MONOTONIC, time)
  return tonumber(time[0]) + tonumber(time[1]) / 1e9
end

local function credit(name, id)
  return "UPDATE " .. name .. " SET balance = balance + 5 WHERE id = " .. id
end

local shapes = {
  insert = function() return {INSERT} end,
  transaction = function() return {"BEGIN", INSERT, "COMMIT"} end,
  -- The statements are those of TPC-B, and the sizes those of BANK in contenders.py.
  transfer = function()
    local id = sysbench.rand.uniform(0, 19999)
    return {
      "BEGIN",
      credit("account", id),
      "SELECT balance FROM account WHERE id = " .. id,
      credit("teller", sysbench.rand.uniform(0, 999)),
      credit("branch", sysbench.rand.uniform(0, 99)),
      INSERT,
      "COMMIT",
    }
  end,
}

function thread_init(thread)
  log = assert(io.open(sysbench.opt.logs .. "/" .. thread, "w"))
  session = sysbench.sql.driver():connect()
  session:query(sysbench.opt.setup)
end

-- After a conflict sysbench restarts the event, and the latency includes every attempt.
function event()
  origin = origin or now()
  for _, sql in ipairs(shapes[sysbench.opt.shape]()) do session:query(sql) end
  local ended = now()
  log:write(ended - origin, " ", ended - (previous or origin), "\n")
  previous = ended
end

function sysbench.hooks.before_restart_event()
  session:query("ROLLBACK")
end

function thread_done()
  log:close()
  session:disconnect()
end
