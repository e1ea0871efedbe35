require 'minitest/autorun'
require 'sequel'

Sequel.extension :migration
DB = Sequel.connect("mysql2://app:secret@127.0.0.1:#{ENV.fetch('TIDEGATE_MYSQL_PORT')}/tidegate?encoding=utf8mb4")
DB.extension :schema_dumper

class SequelTest < Minitest::Test
  SCHEMA = Sequel.migration do
    change do
      create_table(:ports) { primary_key :id; String :name, unique: true }
      create_table(:ships) do
        primary_key :id
        foreign_key :port_id, :ports, on_delete: :cascade
        String :name, index: true
        BigDecimal :price, size: [8, 2]
        DateTime :seen, default: Sequel::CURRENT_TIMESTAMP
        full_text_index :name, name: :words
      end
    end
  end

  def setup
    SCHEMA.apply(DB, :up)
    DB[:ships].import(%i[port_id name price], [[DB[:ports].insert(name: 'Kiel'), 'Pamir of Hamburg', 1.5], [nil, 'Tug', 2]])
  end

  def teardown = SCHEMA.apply(DB, :down)

  def test_write
    DB[:ports].on_duplicate_key_update(:name).insert(name: 'KIEL')
    DB.transaction { DB[:ships].for_update.all && DB[:ships].join(:ports, id: :port_id).update(price: Sequel[:price] * 2) }
    assert_equal [['KIEL'], 5], [DB[:ports].select_map(:name), DB[:ships].sum(:price)]
  end

  def test_search
    assert_equal 1, DB[:ships].full_text_search(:name, 'hamburg').where(Sequel.ilike(:name, 'pa%')).count
    assert_equal 0, DB[:ships].where(Sequel.like(:name, 'pa%')).count
    assert_equal ['Tug'], DB[:ships].where(name: /^T/).select_map(:name)
  end

  def test_rollup
    assert_equal [1, 1, 2], DB[:ships].group_and_count(:name).group_rollup.map(:count)
  end

  def test_alter
    DB.alter_table(:ships) { add_column :crew, Integer, default: 3; rename_column :price, :fee; set_column_not_null :name }
    assert_match(/BigDecimal :fee.*Integer :crew/m, DB.dump_schema_migration)
  end

  def test_generated_column
    DB.alter_table(:ships) { add_column :twice, Integer, generated_always_as: Sequel[:price] * 2 }
    assert_equal [3, 4], DB[:ships].select_order_map(:twice)
  end

  def test_temporary_copy
    DB.create_table(:copy, temp: true, as: DB[:ships].select(:name))
    assert_equal 2, DB[:copy].count
  end
end
