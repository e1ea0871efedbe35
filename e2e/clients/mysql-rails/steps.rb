# Migrates a schema, writes and searches, loads fixtures, changes the schema, and loads its dump.
require "active_record"
require "active_record/fixtures"
require "minitest/autorun"
require "tmpdir"

ActiveRecord::Base.establish_connection(
  adapter: "mysql2", host: "127.0.0.1", port: ENV.fetch("TIDEGATE_MYSQL_PORT"), database: "tidegate",
  username: "app", password: "secret", encoding: "utf8mb4"
)
ActiveRecord::Migration.verbose = false

class CreateHarbour < ActiveRecord::Migration[6.1]
  def change
    create_table :ports do |t|
      t.string :name, null: false, index: { unique: true }
      t.integer :ships_count, null: false, default: 0
    end
    create_table :ships do |t|
      t.references :port, null: false, foreign_key: true
      t.string :name, limit: 40, comment: "On its bow"
      t.integer :crew, default: 0
      t.decimal :price, precision: 10, scale: 2
      t.boolean :afloat, default: true
      t.text :notes
      t.binary :photo
      t.integer :lock_version, default: 0
      t.timestamps
      t.check_constraint "price > 0", name: "price_is_positive"
    end
  end
end

class ChangeHarbour < ActiveRecord::Migration[6.1]
  def change
    add_column :ships, :masts, :integer, null: false, default: 2, after: :name
    rename_column :ships, :crew, :hands
    change_column_default :ships, :hands, from: 0, to: 1
    change_column_null :ships, :name, false
    add_index :ships, %i[port_id name], unique: true
    remove_check_constraint :ships, "price > 0", name: "price_is_positive"
    add_check_constraint :ships, "masts between 1 and 7", name: "few_masts"
    rename_table :ships, :vessels
  end
end

class Port < ActiveRecord::Base
  has_many :ships, dependent: :destroy
  validates :name, uniqueness: true
end

class Ship < ActiveRecord::Base
  belongs_to :port, counter_cache: true
end

# They run in the order of their names, and each builds on those before it.
class Steps < Minitest::Test
  i_suck_and_my_tests_are_order_dependent!

  def db = ActiveRecord::Base.connection

  # The migrator takes a named lock, and records the versions.
  def migrate(direction, version)
    all = [CreateHarbour.new("CreateHarbour", 1), ChangeHarbour.new("ChangeHarbour", 2)]
    ActiveRecord::Migrator.new(direction, all, db.schema_migration, version).migrate
  end

  def schema = ActiveRecord::SchemaDumper.dump(db, StringIO.new).string

  def test_1_install
    migrate(:up, 1)
    assert_equal %w[ar_internal_metadata ports schema_migrations ships], db.tables.sort
  end

  def test_2_write
    kiel = Port.create!(name: "Kiel")
    kiel.ships.create!(name: "Gorch's 🌊", crew: 80, price: "19.99", notes: "100% _ok_", photo: "\xFF\x00".b)
    now = Time.now
    tugs = (1..3).map { |n| { id: 10 + n, port_id: kiel.id, name: "Tug #{n}", crew: n, price: n, created_at: now, updated_at: now } }
    Ship.insert_all!(tugs)
    Ship.insert_all(tugs)
    Ship.upsert_all([tugs.last.merge(price: "3.10")])
    assert_equal 3, Ship.where(id: 11..).update_all("price = price * 2")
    assert_equal ["\xFF\x00".b, 1], [Ship.first.photo, kiel.reload.ships_count]
  end

  def test_3_transactions_and_locks
    Port.transaction do
      Ship.lock.find(13).update!(afloat: false)
      Port.transaction(requires_new: true) do
        Port.create!(name: "Oslo")
        raise ActiveRecord::Rollback
      end
    end
    assert_equal [1, [13]], [Port.count, Ship.where(afloat: false).ids]
    stale = Ship.find(11)
    Ship.find(11).update!(notes: "first")
    assert_raises(ActiveRecord::StaleObjectError) { stale.update!(notes: "second") }
  end

  def test_4_constraints_hold
    refute Port.new(name: "KIEL").valid?
    assert_raises(ActiveRecord::RecordNotUnique) { Port.insert!({ name: "KIEL" }) }
    assert_raises(ActiveRecord::InvalidForeignKey) { Port.delete_all }
    assert_raises(ActiveRecord::ValueTooLong) { Ship.update_all(name: "x" * 41) }
    assert_match "price_is_positive", assert_raises(ActiveRecord::StatementInvalid) { Ship.update_all(price: 0) }.message
  end

  def test_5_search
    assert_equal [11, 12, 13], Ship.where("name LIKE ?", "tug%").order(:id).ids
    assert_equal 1, Ship.where("notes LIKE ?", "%#{Ship.sanitize_sql_like('0% _')}%").count
    assert_equal({ "Kiel" => BigDecimal("32.19") }, Ship.joins(:port).group("ports.name").sum(:price))
    assert_equal 4, Port.eager_load(:ships).where(ships: { created_at: 1.day.ago.. }).limit(1).first.ships.size
    assert_equal [[1, 11], [12, 13]], Ship.in_batches(of: 2).map(&:ids)
    assert_match "ships", Ship.where(port_id: 1).explain
  end

  def test_6_change_the_schema_and_back
    before = schema
    migrate(:up, 2)
    assert_equal [[2, 80]], db.select_rows("SELECT masts, hands FROM vessels WHERE id = 1")
    assert_equal ["few_masts"], db.check_constraints(:vessels).map(&:name)
    migrate(:down, 1)
    assert_equal before, schema
  end

  # Rails switches foreign keys off inside the transaction, and loads the children first.
  def test_7_load_fixtures
    Dir.mktmpdir do |folder|
      File.write("#{folder}/ships.yml", "pamir:\n  name: Pamir\n  port: hamburg\n  price: 5\n")
      File.write("#{folder}/ports.yml", "hamburg:\n  name: Hamburg\n")
      ActiveRecord::FixtureSet.create_fixtures(folder, %w[ships ports], "ships" => Ship, "ports" => Port)
    end
    assert_equal [%w[Pamir Hamburg]], Ship.joins(:port).pluck("ships.name", "ports.name")
  end

  def test_8_load_the_dump_of_the_schema
    dump = schema
    assert_match(/check_constraint "`?price`? > 0"/, dump)
    assert_match 'add_foreign_key "ships", "ports"', dump
    db.truncate_tables("ships", "ports")
    migrate(:down, 0)
    eval(dump)
    assert_equal dump, schema
  end
end
