# Runs Sequel's tests of MySQL and of every database, and writes their outcomes in JUnit's format.
require "minitest"

class Report < Minitest::AbstractReporter
  def start
    @cases = []
  end

  def record(result)
    kind = result.skipped? ? "skipped" : "failure"
    outcome = result.passed? ? "" : "<#{kind}>#{printable(result.failure.message).encode(xml: :text)}</#{kind}>"
    names = "classname=#{printable(result.klass).encode(xml: :attr)} name=#{printable(result.name).encode(xml: :attr)}"
    @cases << "<testcase #{names}>#{outcome}</testcase>"
  end

  def report
    File.write(ENV.fetch("TIDEGATE_TEST_REPORT"), "<testsuite>#{@cases.join("\n")}</testsuite>")
  end

  def printable(text)
    text.dup.force_encoding("UTF-8").scrub.gsub(/[^[:print:]\n]/, "?")
  end
end

Minitest.extensions << "report"
def Minitest.plugin_report_init(_options)
  reporter << Report.new
end

ENV["SEQUEL_INTEGRATION_URL"] = "mysql2://root@127.0.0.1:#{ENV.fetch("TIDEGATE_MYSQL_PORT")}/test"
require "./spec/adapters/mysql_spec"
Dir["./spec/integration/*_test.rb"].each { |file| require file }
