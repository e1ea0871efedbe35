-- The five transactions of TPC-C, written from clause 2 of its specification, revision 5.11. tpcc.py runs this script.
--
-- Values are part of each statement's text. A client does not pause, and has one warehouse as its home.
sysbench.cmdline.options = {
  warehouses = {"the number of warehouses", 1},
  customers = {"the customers of a district", 3000},
  items = {"the number of items", 100000},
  ["table-size"] = {"ignored; every sysbench script of the benchmarks receives it", 0},
}

local ffi = require("ffi")
ffi.cdef("int clock_gettime(int, int64_t *);")
local CLOCK_MONOTONIC, time = 1, ffi.new("int64_t[2]")
local DISTRICTS = 10
local SYLLABLES = {[0] = "BAR", "OUGHT", "ABLE", "PRI", "PRES", "ESE", "ANTI", "CALLY", "ATION", "EING"}
local uniform = sysbench.rand.uniform
local session, home, home_district, unfinished
local calls, seconds, commits = {}, {}, {}

local function now()
  ffi.C.clock_gettime(CLOCK_MONOTONIC, time)
  return tonumber(time[0]) + tonumber(time[1]) / 1e9
end

-- Returns the rows of a statement, and adds its time to that of its shape.
local function run(shape, ...)
  local sql, rows = shape:format(...), {}
  local began = now()
  local result = session:query(sql)
  calls[shape], seconds[shape] = (calls[shape] or 0) + 1, (seconds[shape] or 0) + now() - began
  -- A statement without a result gives a null pointer, which equals nil but counts as true.
  for index = 1, result ~= nil and result.nrows or 0 do rows[index] = result:fetch_row() end
  return rows
end

local function one(shape, ...)
  local rows = run(shape, ...)
  if #rows ~= 1 then error(#rows .. " rows answer " .. shape:format(...)) end
  return unpack(rows[1])
end

local function commit(name)
  run("COMMIT")
  commits[name] = (commits[name] or 0) + 1
end

local function timestamp()
  return os.date("!%Y-%m-%d %H:%M:%S")
end

-- This is NURand of clause 2.1.6, with fixed constants.
local function skewed(mask, constant, least, most)
  return (bit.bor(uniform(0, mask), uniform(least, most)) + constant) % (most - least + 1) + least
end

local function customer_id()
  return skewed(1023, 259, 1, sysbench.opt.customers)
end

-- A customer is chosen by last name six times in ten, and otherwise by number.
local function customer_key()
  if uniform(1, 100) > 60 then return customer_id() end
  local name = skewed(255, 223, 0, math.floor(sysbench.opt.customers / 3) - 1)
  return SYLLABLES[math.floor(name / 100)] .. SYLLABLES[math.floor(name / 10) % 10] .. SYLLABLES[name % 10]
end

local function find_customer(warehouse, district, key)
  if type(key) == "number" then return key end
  local rows = run("SELECT c_id FROM customer WHERE c_w_id = %d AND c_d_id = %d AND c_last = '%s' ORDER BY c_first",
    warehouse, district, key)
  return tonumber(rows[math.ceil(#rows / 2)][1])
end

local function remote_warehouse()
  local count = sysbench.opt.warehouses
  return count == 1 and home or (home - 1 + uniform(1, count - 1)) % count + 1
end

-- Each of the next five functions chooses the input of a transaction, and returns the function that runs it.

local function new_order()
  local district, customer, lines, all_local = uniform(1, DISTRICTS), customer_id(), {}, 1
  for number = 1, uniform(5, 15) do
    local supplier = uniform(1, 100) == 1 and remote_warehouse() or home
    lines[number] = {item = skewed(8191, 7911, 1, sysbench.opt.items), supplier = supplier, quantity = uniform(1, 10)}
    if supplier ~= home then all_local = 0 end
  end
  -- Locks that are taken in one order cause fewer deadlocks.
  table.sort(lines, function(first, second) return first.item < second.item end)
  if uniform(1, 100) == 1 then lines[#lines].item = sysbench.opt.items + 1 end

  return function()
    one("SELECT c_discount, c_last, c_credit, w_tax FROM customer, warehouse "
      .. "WHERE w_id = %d AND c_w_id = w_id AND c_d_id = %d AND c_id = %d", home, district, customer)
    local order = one("SELECT d_next_o_id, d_tax FROM district WHERE d_w_id = %d AND d_id = %d FOR UPDATE", home, district)
    run("UPDATE district SET d_next_o_id = d_next_o_id + 1 WHERE d_w_id = %d AND d_id = %d", home, district)
    run("INSERT INTO orders VALUES (%d, %d, %d, %d, '%s', NULL, %d, %d)",
      order, district, home, customer, timestamp(), #lines, all_local)
    run("INSERT INTO new_order VALUES (%d, %d, %d)", order, district, home)
    for number, line in ipairs(lines) do
      local item = run("SELECT i_price, i_name, i_data FROM item WHERE i_id = %d", line.item)[1]
      if not item then
        assert(line.item > sysbench.opt.items, "an item is missing")
        return run("ROLLBACK")
      end
      local stock, information = one(
        "SELECT s_quantity, s_dist_%02d, s_data FROM stock WHERE s_w_id = %d AND s_i_id = %d FOR UPDATE",
        district, line.supplier, line.item)
      local left = stock - line.quantity
      run("UPDATE stock SET s_quantity = %d, s_ytd = s_ytd + %d, s_order_cnt = s_order_cnt + 1, "
        .. "s_remote_cnt = s_remote_cnt + %d WHERE s_w_id = %d AND s_i_id = %d",
        left >= 10 and left or left + 91, line.quantity, line.supplier == home and 0 or 1, line.supplier, line.item)
      run("INSERT INTO order_line VALUES (%d, %d, %d, %d, %d, %d, NULL, %d, %.2f, '%s')",
        order, district, home, number, line.item, line.supplier, line.quantity, line.quantity * item[1], information)
    end
    commit("New-Order")
  end
end

local function payment()
  local district, key, amount = uniform(1, DISTRICTS), customer_key(), uniform(100, 500000) / 100
  local their_warehouse, their_district = home, district
  if uniform(1, 100) > 85 then their_warehouse, their_district = remote_warehouse(), uniform(1, DISTRICTS) end

  return function()
    run("UPDATE warehouse SET w_ytd = w_ytd + %.2f WHERE w_id = %d", amount, home)
    local warehouse_name = one(
      "SELECT w_name, w_street_1, w_street_2, w_city, w_state, w_zip FROM warehouse WHERE w_id = %d", home)
    run("UPDATE district SET d_ytd = d_ytd + %.2f WHERE d_w_id = %d AND d_id = %d", amount, home, district)
    local district_name = one("SELECT d_name, d_street_1, d_street_2, d_city, d_state, d_zip FROM district "
      .. "WHERE d_w_id = %d AND d_id = %d", home, district)
    local customer = find_customer(their_warehouse, their_district, key)
    local credit = one("SELECT c_credit, c_first, c_middle, c_last, c_street_1, c_street_2, c_city, c_state, c_zip, "
      .. "c_phone, c_since, c_credit_lim, c_discount, c_balance FROM customer "
      .. "WHERE c_w_id = %d AND c_d_id = %d AND c_id = %d FOR UPDATE", their_warehouse, their_district, customer)
    run("UPDATE customer SET c_balance = c_balance - %.2f, c_ytd_payment = c_ytd_payment + %.2f, "
      .. "c_payment_cnt = c_payment_cnt + 1 WHERE c_w_id = %d AND c_d_id = %d AND c_id = %d",
      amount, amount, their_warehouse, their_district, customer)
    if credit == "BC" then
      local data = one("SELECT c_data FROM customer WHERE c_w_id = %d AND c_d_id = %d AND c_id = %d",
        their_warehouse, their_district, customer)
      data = ("%d %d %d %d %d %.2f %s"):format(customer, their_district, their_warehouse, district, home, amount, data)
      run("UPDATE customer SET c_data = '%s' WHERE c_w_id = %d AND c_d_id = %d AND c_id = %d",
        data:sub(1, 500), their_warehouse, their_district, customer)
    end
    run("INSERT INTO history VALUES (%d, %d, %d, %d, %d, '%s', %.2f, '%s')", customer, their_district, their_warehouse,
      district, home, timestamp(), amount, warehouse_name .. "    " .. district_name)
    commit("Payment")
  end
end

local function order_status()
  local district, key = uniform(1, DISTRICTS), customer_key()

  return function()
    local customer = find_customer(home, district, key)
    one("SELECT c_balance, c_first, c_middle, c_last FROM customer WHERE c_w_id = %d AND c_d_id = %d AND c_id = %d",
      home, district, customer)
    local order = one("SELECT o_id, o_entry_d, o_carrier_id FROM orders "
      .. "WHERE o_w_id = %d AND o_d_id = %d AND o_c_id = %d ORDER BY o_id DESC LIMIT 1", home, district, customer)
    run("SELECT ol_i_id, ol_supply_w_id, ol_quantity, ol_amount, ol_delivery_d FROM order_line "
      .. "WHERE ol_w_id = %d AND ol_d_id = %d AND ol_o_id = %d", home, district, order)
    commit("Order-Status")
  end
end

-- Rows are updated before they are read, because the transaction's snapshot may be older than the order.
local function deliver(district, order, carrier)
  run("DELETE FROM new_order WHERE no_w_id = %d AND no_d_id = %d AND no_o_id = %d", home, district, order)
  run("UPDATE orders SET o_carrier_id = %d WHERE o_w_id = %d AND o_d_id = %d AND o_id = %d",
    carrier, home, district, order)
  local customer = one("SELECT o_c_id FROM orders WHERE o_w_id = %d AND o_d_id = %d AND o_id = %d", home, district, order)
  run("UPDATE order_line SET ol_delivery_d = '%s' WHERE ol_w_id = %d AND ol_d_id = %d AND ol_o_id = %d",
    timestamp(), home, district, order)
  local amount = one("SELECT SUM(ol_amount) FROM order_line WHERE ol_w_id = %d AND ol_d_id = %d AND ol_o_id = %d",
    home, district, order)
  run("UPDATE customer SET c_balance = c_balance + %s, c_delivery_cnt = c_delivery_cnt + 1 "
    .. "WHERE c_w_id = %d AND c_d_id = %d AND c_id = %d", amount, home, district, customer)
end

local function delivery()
  local carrier = uniform(1, 10)

  return function()
    for district = 1, DISTRICTS do
      local oldest = run("SELECT no_o_id FROM new_order WHERE no_w_id = %d AND no_d_id = %d "
        .. "ORDER BY no_o_id LIMIT 1 FOR UPDATE", home, district)[1]
      if oldest then deliver(district, oldest[1], carrier) end
    end
    commit("Delivery")
  end
end

local function stock_level()
  local threshold = uniform(10, 20)

  return function()
    local order = one("SELECT d_next_o_id FROM district WHERE d_w_id = %d AND d_id = %d", home, home_district)
    one("SELECT COUNT(DISTINCT s_i_id) FROM order_line, stock WHERE ol_w_id = %d AND ol_d_id = %d AND ol_o_id < %d "
      .. "AND ol_o_id >= %d AND s_w_id = %d AND s_i_id = ol_i_id AND s_quantity < %d",
      home, home_district, order, order - 20, home, threshold)
    commit("Stock-Level")
  end
end

-- The shares are those of clause 5.2.3.
local function choose()
  local draw = uniform(1, 100)
  return draw <= 45 and new_order or draw <= 88 and payment or draw <= 92 and order_status or draw <= 96 and delivery
    or stock_level
end

function thread_init(thread)
  session = sysbench.sql.driver():connect()
  home = thread % sysbench.opt.warehouses + 1
  home_district = math.floor(thread / sysbench.opt.warehouses) % DISTRICTS + 1
end

-- After an error that it is told to ignore, sysbench restarts the event, which then repeats the same input.
function event()
  unfinished = unfinished or choose()()
  run("BEGIN")
  unfinished()
  unfinished = nil
end

function sysbench.hooks.before_restart_event()
  run("ROLLBACK")
end

-- Each line is written in one call, so that the lines of two threads do not mix.
function thread_done()
  for name, count in pairs(commits) do io.write(("commits\t%s\t%d\n"):format(name, count)) end
  for shape, count in pairs(calls) do io.write(("shape\t%s\t%d\t%f\n"):format(shape, count, seconds[shape])) end
  session:disconnect()
end
