// SPDX-License-Identifier: Apache-2.0
#include "server/server.hpp"

#include <fmt/format.h>
#include <mysqld_error.h>

#include "binlog/bytes.hpp"

namespace sluice::mysql_cdc {
namespace {

// A variable that a server does not have is not required of it, except binlog_row_metadata.
constexpr auto kRequiredSettings = std::to_array<std::pair<const char*, std::string_view>>({{"log_bin", "ON"},
                                                                                            {"binlog_format", "ROW"},
                                                                                            {"binlog_row_image", "FULL"},
                                                                                            {"binlog_row_metadata", "FULL"},
                                                                                            {"binlog_row_value_options", ""},
                                                                                            {"enforce_gtid_consistency", "ON"},
                                                                                            {"gtid_mode", "ON"}});
constexpr std::size_t kRecentXidsMax = 64;

std::string hex_of(std::string_view bytes) {
  std::string out;
  sql::append_hex(bytes, out);
  return out;
}

}  // namespace

Location Location::of(std::string_view file, std::uint64_t offset) {
  return {parse_number(file.substr(file.rfind('.') + 1)).value_or(0), offset};
}

Server::Server(const Settings& settings, const Context& context) : settings_(settings), context_(context), sql_(connect()) {
  identities_.push_back(sql_->server_identity());
  const std::string user = sql_->query("SELECT CURRENT_USER()").at(0).at(0);
  account_ = sql_->literal(user.substr(0, user.rfind('@'))) + '@' + sql_->literal(user.substr(user.rfind('@') + 1));
  check_settings();
  const std::vector<std::string> status = log_status();
  logged_databases_ = status.at(2);
  ignored_databases_ = status.at(3);
  if (is_mariadb()) return;
  constexpr std::size_t kSourceUuidField = 40;
  for (const auto& channel : sql_->query("SHOW REPLICA STATUS")) {
    if (!channel.at(0).empty()) identities_.push_back(channel.at(kSourceUuidField));
  }
}

// A slow sink can keep any connection waiting. The stream waits for the queries, so they give up soon on a locked table.
std::unique_ptr<Connection> Server::connect(std::optional<Duration> timeout) const {
  mysql::ConnectionConfig config = static_cast<const mysql::ConnectionConfig&>(settings_);
  config.timeout = timeout.value_or(config.timeout);
  auto sql = std::make_unique<Connection>(config, context_);
  sql->query(
      fmt::format("SET wait_timeout = 86400, net_write_timeout = 86400, lock_wait_timeout = 1, sql_big_selects = 1, sql_buffer_result = 0, "
                  "sql_quote_show_create = 1, sql_mode = 'ALLOW_INVALID_DATES', {}",
                  sql->is_mariadb() ? "max_statement_time = 0"
                                    : "max_execution_time = 0 /*!80030 , show_gipk_in_create_table_and_information_schema = ON */"));
  if (identities_.empty() || sql->server_identity() == identities_.front()) return sql;
  throw ConnectorError("mysql.connection", fmt::format("two connections to {} reached different servers", settings_.host),
                       {.hint = "The connector retries. `host` must lead to one server at a time."});
}

bool Server::is_replica() {
  return !sql_->query(is_mariadb() ? "SHOW GLOBAL STATUS WHERE variable_name = 'Slaves_running' AND value <> '0'" : "SHOW REPLICA STATUS")
              .empty();
}

void Server::check_settings() {
  std::string names =
      "'server_id', 'server_uuid', 'lower_case_table_names', 'log_slave_updates', 'log_replica_updates', 'read_only', "
      "'innodb_native_foreign_keys', 'performance_schema', 'version'";
  for (const auto& [name, value] : kRequiredSettings) names += fmt::format(", '{}'", name);
  for (const auto& row : sql_->query(fmt::format("SHOW GLOBAL VARIABLES WHERE variable_name IN ({})", names)))
    variables_[row.at(0)] = row.at(1);
  if (!variables_.contains("binlog_row_metadata")) {
    throw ConnectorError("mysql.setup", fmt::format("server version {} does not log the names of columns", variable("version")),
                         {.hint = "Use MySQL 8.0.22 or MariaDB 10.5, or a later version."});
  }
  std::string wrong;
  std::string lines;
  const auto require = [&](const std::string& name, std::string_view value) {
    if (!variables_.contains(name) || variables_[name] == value) return;
    sql::append_item(wrong, fmt::format("{} is {}", name, variables_[name]));
    sql::append_item(lines, name == "log_bin" ? name : fmt::format("{} = {}", name, value.empty() ? "''" : value));
  };
  for (const auto& [name, value] : kRequiredSettings) require(name, value);
  const std::string relays = variables_.contains("log_replica_updates") ? "log_replica_updates" : "log_slave_updates";
  if (variable(relays) == "OFF" && is_replica()) require(relays, "ON");
  if (wrong.empty()) return;
  // Its absence only causes a warning, but the same restart can turn it on.
  if (!settings_.accept_unlogged_risk && variable("performance_schema") == "OFF") sql::append_item(lines, "performance_schema = ON");
  throw ConnectorError("mysql.setup", "the server's settings do not allow change data capture: " + wrong,
                       {.hint = fmt::format("Put these lines under [mysqld] in its configuration, and restart it: {}.", lines)});
}

std::string Server::variable(const std::string& name) const {
  const auto found = variables_.find(name);
  return found == variables_.end() ? "" : found->second;
}

bool Server::logs_database(std::string_view database) const {
  const auto is_in = [&](const std::string& list) {
    return fmt::format(",{},", list).find(fmt::format(",{},", database)) != std::string::npos;
  };
  return logged_databases_.empty() ? !is_in(ignored_databases_) : is_in(logged_databases_);
}

bool Server::touched_files_at(std::int64_t time_s) {
  constexpr int kStartSecondsMax = 600;
  return is_mariadb() && !sql_->query(fmt::format("SELECT 1 FROM information_schema.global_status WHERE variable_name = 'UPTIME' AND "
                                                  "UNIX_TIMESTAMP() - variable_value - {} BETWEEN 0 AND {}",
                                                  time_s, kStartSecondsMax))
                              .empty();
}

void Server::check_unlogged_sessions() {
  unlogged_ = {};
  const auto microseconds = [this](const std::string& seconds) {
    return parse_number<std::int64_t>(sql_->query(fmt::format("SELECT FLOOR(({}) * 1000000)", seconds)).at(0).at(0)).value_or(0);
  };
  if (started_us_ == 0) {
    // In this order the result is never late, so a server that started just before the connector does not seem to have restarted.
    const std::int64_t now_us = microseconds("UNIX_TIMESTAMP()");
    started_us_ = now_us - microseconds(sql_->query("SHOW GLOBAL STATUS LIKE 'Uptime'").at(0).at(1));
  }
  if (variable("performance_schema") != "ON") {
    unlogged_.obstacle = {.text = "performance_schema is off",
                          .cure = "Put performance_schema = ON under [mysqld], and restart the server"};
    return;
  }
  constexpr std::string_view kDigests = "performance_schema.events_statements_summary_by_digest";
  try {
    unlogged_.last_us = microseconds(
        fmt::format("SELECT UNIX_TIMESTAMP(MAX(last_seen)) FROM {} WHERE LOWER(digest_text) LIKE 'set %sql_log_bin%'", kDigests));
    // A full table counts new statements in a row without a digest. The connector's own statements keep a working one from being empty.
    if (sql_->query(fmt::format("SELECT COUNT(*) > 0 AND COUNT(*) = COUNT(digest) FROM {}", kDigests)).at(0).at(0) != "1") {
      unlogged_.obstacle = {.text = fmt::format("{} is full or turned off", kDigests),
                            .cure = "Enable the consumer statements_digest, or raise performance_schema_digests_size"};
    }
  } catch (const mysql::ServerError& error) {
    unlogged_.obstacle = {.text = error.what(), .cure = fmt::format("Run GRANT SELECT ON {} TO {}", kDigests, account_)};
  }
}

std::string Server::fold(const std::string& name) {
  if (variable("lower_case_table_names") == "0") return name;
  if (std::ranges::all_of(name, [](char c) { return static_cast<unsigned char>(c) < 0x80; })) return lower_case(name);
  return sql_->query(fmt::format("SELECT LOWER({})", sql_->literal(name))).at(0).at(0);
}

Charset& Server::charset(std::uint64_t collation) {
  if (const auto known = charsets_.find(collation); known != charsets_.end()) return known->second;
  // Only this view has the ids of MariaDB's UCA 14 collations.
  constexpr std::uint64_t kFirstUca14Collation = 2048;
  const auto rows = sql_->query(
      fmt::format("SELECT character_set_name, maxlen FROM information_schema.{} JOIN information_schema.character_sets USING "
                  "(character_set_name) WHERE id = {}",
                  is_mariadb() && collation >= kFirstUca14Collation ? "collation_character_set_applicability" : "collations", collation));
  if (rows.empty()) throw Undecodable(fmt::format("the server has no collation {}", collation));
  const auto convert = [this, name = quote_name(rows[0].at(0))](std::string_view character) {
    return sql_->query(fmt::format("SELECT IFNULL(CONVERT(CONVERT(X'{}' USING {}) USING utf8mb4), '?')", hex_of(character), name))
        .at(0)
        .at(0);
  };
  return charsets_.try_emplace(collation, rows[0].at(0), parse_number<std::uint32_t>(rows[0].at(1)).value_or(1), convert).first->second;
}

// File, Position, Binlog_Do_DB, Binlog_Ignore_DB
std::vector<std::string> Server::log_status() {
  try {
    return sql_->query(is_mariadb() || variable("version").starts_with("8.0.") ? "SHOW MASTER STATUS" : "SHOW BINARY LOG STATUS").at(0);
  } catch (const mysql::ServerError& error) {
    if (error.number() != ER_SPECIFIC_ACCESS_DENIED_ERROR) throw;
    throw_missing_grant();
  }
}

void Server::throw_missing_grant() const {
  throw ConnectorError("mysql.setup", "the user may not read the binary log",
                       {.hint = fmt::format("Run GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO {}.", account_)});
}

Location Server::log_end() {
  const std::vector<std::string> status = log_status();
  return Location::of(status.at(0), std::stoull(status.at(1)));
}

GtidSet Server::visible_gtids() {
  std::string value = "@@global.gtid_executed";
  if (is_mariadb()) {
    const Bookmark end = snapshot_end(*sql_);
    value = fmt::format("IFNULL(BINLOG_GTID_POS({}, {}), @@gtid_binlog_pos)", sql_->literal(end.file), end.offset);
  }
  return GtidSet::parse(sql_->query("SELECT " + value).at(0).at(0)).value();
}

bool Server::has_committed(const Position& position) {
  if (!is_mariadb()) return visible_gtids().contains(position.gtids);
  // MariaDB commits an XA transaction after it has moved the snapshot position.
  for (const auto& row : recent_xids_.empty() ? Connection::Rows() : sql_->query("XA RECOVER")) {
    const std::size_t split = std::stoull(row.at(1));
    if (std::ranges::count(recent_xids_, fmt::format("X'{}',X'{}',{}", hex_of(row.at(3).substr(0, split)), hex_of(row.at(3).substr(split)),
                                                     row.at(0))) > 0)
      return false;
  }
  recent_xids_.clear();
  return location_of(snapshot_end(*sql_)) > location_of(position.last);
}

void Server::saw_xa_commit(std::string xid) {
  recent_xids_.push_back(std::move(xid));
  if (recent_xids_.size() > kRecentXidsMax) recent_xids_.pop_front();
}

Bookmark snapshot_end(Connection& sql) {
  const auto rows = sql.query("SHOW STATUS LIKE 'binlog_snapshot_%'");
  return {.file = rows.at(0).at(1), .offset = std::stoll(rows.at(1).at(1))};
}

}  // namespace sluice::mysql_cdc
