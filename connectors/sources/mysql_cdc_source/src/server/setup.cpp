// SPDX-License-Identifier: Apache-2.0
#include "server/setup.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <mysqld_error.h>

#include "binlog/bytes.hpp"

namespace sluice::mysql_cdc {
namespace {

using Assignments = std::vector<std::pair<std::string, std::string>>;

constexpr std::uint64_t kHourSeconds = 3'600;
constexpr std::uint64_t kDaySeconds = 24 * kHourSeconds;
constexpr std::int64_t kReplicaLagSecondsMax = 60;
constexpr const char* kReplicaCode = "mysql.replica";

// Aurora too.
bool is_amazon_rds(const Server& server) {
  return server.variable("basedir").starts_with("/rdsdbbin/");
}

// `if_live` follows a cure that needs no restart.
std::string cure_of(const Server& server, const Assignments& settings, const char* if_live = "") {
  std::string lines;
  bool needs_restart = false;
  for (const auto& [name, value] : settings) {
    needs_restart = needs_restart || name.starts_with("log_");
    if (name != "log_bin") sql::append_item(lines, fmt::format("{} = {}", name, value.empty() ? "''" : value));
  }
  const bool lacks_log = settings.front().first == "log_bin";
  if (is_amazon_rds(server)) {
    std::string cure = lacks_log ? "Turn on automated backups, or for Aurora set binlog_format = ROW for the cluster, and reboot." : "";
    if (!lines.empty()) sql::append_item(cure, fmt::format("Set {} in the parameter group.", lines), " ");
    return cure + if_live;
  }
  if (needs_restart) {
    if (lacks_log) lines = lines.empty() ? "log_bin" : "log_bin, " + lines;
    return fmt::format("Put these lines under [mysqld] in the server's configuration, and restart it: {}.", lines);
  }
  std::string statement;
  for (const auto& [name, value] : settings)
    sql::append_item(statement, fmt::format("{} {} = {}", server.is_mariadb() ? "GLOBAL" : "PERSIST", name, value.empty() ? "''" : value));
  return fmt::format("Run SET {}{}.", statement, server.is_mariadb() ? ", and put the same under [mysqld] for the next restart" : "") +
         if_live;
}

// RDS deletes a log within minutes by default, whatever the server's variable says.
std::optional<Advice> rds_retention_advice(Server& server) {
  Advice advice{"retention",
                {"mysql.setup", "Amazon RDS does not keep the binary log, so a short stop of the connector can lose its position",
                 "Run CALL mysql.rds_set_configuration('binlog retention hours', 168)."}};
  try {
    if (!server.sql().query("SELECT 1 FROM mysql.rds_configuration WHERE name = 'binlog retention hours' AND value > 0").empty())
      return std::nullopt;
  } catch (const mysql::ServerError&) {
    advice.problem.text = "the user cannot see how long Amazon RDS keeps the binary log, which by default is only minutes";
    advice.severity = Severity::kInfo;
  }
  return advice;
}

std::optional<Advice> retention_advice(Server& server) {
  if (is_amazon_rds(server)) return rds_retention_advice(server);
  const std::uint64_t seconds = parse_number(server.variable("binlog_expire_logs_seconds")).value_or(0);
  if (seconds == 0 || seconds >= kDaySeconds || server.variable("binlog_expire_logs_auto_purge") == "OFF") return std::nullopt;
  return Advice{
      "retention",
      {"mysql.setup", fmt::format("binlog_expire_logs_seconds is {}, so a longer stop of the connector can lose its position", seconds),
       cure_of(server, {{"binlog_expire_logs_seconds", std::to_string(7 * kDaySeconds)}})},
      seconds < kHourSeconds ? Severity::kWarning : Severity::kInfo};
}

// MariaDB shows its channels only with SLAVE MONITOR. A promoted replica still has a gtid_slave_pos, but is not read-only.
ReplicaHealth guess_replica_health(Server& server) {
  const auto facts = server.sql().query(
      "SELECT variable_value <> '0', @@gtid_slave_pos <> '' FROM information_schema.global_status WHERE variable_name = 'SLAVES_RUNNING'");
  const bool runs = facts.at(0).at(0) == "1";
  if (!runs && facts[0].at(1) != "1") return {};
  const std::string grant = fmt::format("Run GRANT SLAVE MONITOR ON *.* TO {}.", server.account());
  if (!runs && server.variable("read_only") != "OFF")
    return {.stopped = {kReplicaCode, "the server is a read-only replica whose replication does not run", "Run START REPLICA. " + grant}};
  return {.unknown = {kReplicaCode, "the server is or was a replica, and the user may not see whether its replication works", grant}};
}

}  // namespace

void throw_obstacles(Server& server, const Obstacles& obstacles) {
  std::string text;
  std::string hint;
  const auto add = [&](const std::string& fact, const std::string& cure) {
    sql::append_item(text, fact, "; ");
    sql::append_item(hint, cure, " ");
  };
  if (!obstacles.settings.empty()) {
    std::string wrong;
    for (const auto& [name, value] : obstacles.settings) sql::append_item(wrong, fmt::format("{} is {}", name, server.variable(name)));
    const std::string cure = cure_of(server, obstacles.settings, " Then reconnect the applications, whose sessions keep the old values.");
    add("the server's settings do not allow change data capture: " + wrong, cure);
  }
  if (obstacles.lacks_replication) {
    add("the user may not read the binary log",
        fmt::format("Run GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO {}.", server.account()));
  }
  if (obstacles.lacks_select) {
    add(fmt::format("the user may not read database {}", quote_name(server.database())),
        fmt::format("Run GRANT SELECT, LOCK TABLES ON {}.* TO {}.", quote_name(server.database()), server.account()));
  }
  if (const auto advice = retention_advice(server); advice && advice->severity != Severity::kInfo)
    add(advice->problem.text, advice->problem.hint);
  throw ConnectorError("mysql.setup", text, {.hint = hint});
}

std::vector<Advice> advice_on(Server& server) {
  std::vector<Advice> advice;
  if (auto retention = retention_advice(server)) advice.push_back(*std::move(retention));
  if (const std::string metadata = server.variable("binlog_row_metadata"); metadata != "FULL") {
    advice.push_back(
        {"metadata",
         {"mysql.setup",
          fmt::format("binlog_row_metadata is {}, so the connector traces column names through migrations, and reads a table "
                      "again if it cannot",
                      metadata),
          is_amazon_rds(server) ? "To avoid that, set binlog_row_metadata = FULL in the parameter group."
                                : "To avoid that, run SET GLOBAL binlog_row_metadata = FULL, and put the same under [mysqld]."},
         Severity::kInfo});
  }
  if (server.filters_log()) {
    advice.push_back({"",
                      {"mysql.setup", "the server omits a TRUNCATE or ALTER from its log if the session's default database is filtered",
                       "Remove binlog_do_db and binlog_ignore_db."}});
  }
  const ReplicaHealth replica = read_replica_health(server);
  if (replica.stopped) {
    advice.push_back({"", replica.stopped});
  } else if (replica.unknown) {
    advice.push_back({"", replica.unknown, Severity::kInfo});
  } else if (replica.lag_s > kReplicaLagSecondsMax) {
    advice.push_back({"",
                      {kReplicaCode, fmt::format("the server is a replica that is {} seconds behind its primary", replica.lag_s),
                       "Wait until it has caught up, or capture the primary."}});
  }
  return advice;
}

ReplicaHealth read_replica_health(Server& server) {
  const bool is_mariadb = server.is_mariadb();
  std::vector<Connection::NamedRow> channels;
  try {
    channels = server.sql().query_named(is_mariadb ? "SHOW ALL SLAVES STATUS" : "SHOW REPLICA STATUS");
  } catch (const mysql::ServerError& error) {
    if (error.number() != ER_SPECIFIC_ACCESS_DENIED_ERROR) throw;
    if (!is_mariadb) server.throw_missing_grant();
    return guess_replica_health(server);
  }
  ReplicaHealth health;
  for (Connection::NamedRow& channel : channels) {
    const std::string& lag = channel[is_mariadb ? "Seconds_Behind_Master" : "Seconds_Behind_Source"];
    health.lag_s = std::max(health.lag_s, parse_number<std::int64_t>(lag).value_or(0));
    const std::string& receiver = channel[is_mariadb ? "Slave_IO_Running" : "Replica_IO_Running"];
    const bool applies = channel[is_mariadb ? "Slave_SQL_Running" : "Replica_SQL_Running"] == "Yes";
    // A receiver that is connecting has an error only after a failed attempt.
    if (applies && receiver != "No" && (receiver == "Yes" || channel["Last_IO_Errno"] == "0")) continue;
    // The text of an applier's error can quote the values of a row.
    const std::string cause = channel["Last_SQL_Errno"] != "0"  ? " on error " + channel["Last_SQL_Errno"]
                              : channel["Last_IO_Errno"] != "0" ? ": " + channel["Last_IO_Error"]
                                                                : "";
    health.stopped = {kReplicaCode,
                      fmt::format("the server is a replica whose replication from {} has stopped{}",
                                  channel[is_mariadb ? "Master_Host" : "Source_Host"], cause),
                      "Fix what SHOW REPLICA STATUS reports, and run START REPLICA. If the server has become the primary, run "
                      "RESET REPLICA ALL."};
  }
  return health;
}

}  // namespace sluice::mysql_cdc
