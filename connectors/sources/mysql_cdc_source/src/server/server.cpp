// SPDX-License-Identifier: Apache-2.0
#include "server/server.hpp"

#include <fmt/format.h>
#include <mysqld_error.h>

#include <sluice/values/bytes.hpp>

#include "binlog/bytes.hpp"
#include "server/binlog_stream.hpp"
#include "server/setup.hpp"

namespace sluice::mysql_cdc {
namespace {

constexpr std::size_t kRecentXidsMax = 64;

std::string hex_of(std::string_view bytes) {
  std::string out;
  values::append_hex(bytes, out);
  return out;
}

}  // namespace

Location Location::of(std::string_view file, std::uint64_t offset) {
  return {parse_number(file.substr(file.rfind('.') + 1)).value_or(0), offset};
}

Server::Server(const Settings& settings, const Context& context) : settings_(settings), context_(context), sql_(connect_first()) {
  identities_.push_back(sql_->server_identity());
  const std::string user = sql_->query("SELECT CURRENT_USER()").at(0).at(0);
  account_ = sql_->literal(user.substr(0, user.rfind('@'))) + '@' + sql_->literal(user.substr(user.rfind('@') + 1));
  check_settings();
  if (!reads_log()) return;
  const std::vector<std::string> status = log_status();
  logged_databases_ = status.at(2);
  ignored_databases_ = status.at(3);
  if (is_mariadb()) return;
  constexpr std::size_t kSourceUuidField = 40;
  for (const auto& channel : sql_->query("SHOW REPLICA STATUS")) {
    if (!channel.at(0).empty()) identities_.push_back(channel.at(kSourceUuidField));
  }
}

// A user without a grant on the database cannot log in to it, but should learn of the other obstacles too.
std::unique_ptr<Connection> Server::connect_first() {
  try {
    return connect();
  } catch (const mysql::ServerError& error) {
    if (error.number() != ER_DBACCESS_DENIED_ERROR) throw;
    may_use_database_ = false;
    return connect();
  }
}

// A slow sink can keep any connection waiting. The stream waits for the queries, so they give up soon on a locked table.
std::unique_ptr<Connection> Server::connect(std::optional<Duration> timeout) const {
  mysql::ConnectionConfig config = static_cast<const mysql::ConnectionConfig&>(settings_);
  config.timeout = timeout.value_or(config.timeout);
  if (!may_use_database_) config.database.clear();
  auto sql = std::make_unique<Connection>(config, context_);
  sql->query(
      "SET wait_timeout = 86400, net_write_timeout = 86400, lock_wait_timeout = 1, sql_mode = 'ALLOW_INVALID_DATES' "
      "/*!80030 , show_gipk_in_create_table_and_information_schema = ON */");
  if (identities_.empty() || sql->server_identity() == identities_.front()) return sql;
  throw ConnectorError("mysql.connection", fmt::format("two connections to {} reached different servers", settings_.host),
                       {.hint = "The connector retries. The address must lead to one server at a time."});
}

bool Server::is_replica() {
  try {
    return !sql_->query(is_mariadb() ? "SHOW GLOBAL STATUS WHERE variable_name = 'Slaves_running' AND value <> '0'" : "SHOW REPLICA STATUS")
                .empty();
  } catch (const mysql::ServerError& error) {
    if (error.number() != ER_SPECIFIC_ACCESS_DENIED_ERROR) throw;
    return false;  // the missing grant is reported instead
  }
}

ReplicaHealth Server::replica_health() {
  return reads_log() ? read_replica_health(*this) : ReplicaHealth();
}

void Server::check_settings() {
  for (const auto& row : sql_->query(
           "SHOW GLOBAL VARIABLES WHERE variable_name IN ('server_id', 'server_uuid', 'lower_case_table_names', 'log_slave_updates', "
           "'log_replica_updates', 'read_only', 'innodb_native_foreign_keys', 'version', 'basedir', 'log_bin', 'binlog_format', "
           "'binlog_row_image', 'binlog_row_metadata', 'binlog_row_value_options', 'gtid_mode', 'binlog_order_commits', "
           "'binlog_expire_logs_seconds', 'binlog_expire_logs_auto_purge')")) {
    variables_[row.at(0)] = row.at(1);
  }
  if (reads_log() && !variables_.contains("binlog_row_metadata")) {
    throw ConnectorError("mysql.setup", fmt::format("the changes of server version {} cannot be captured", variable("version")),
                         {.hint = "Use MySQL 8.0.22 or MariaDB 10.5, or a later version. Or read the tables once, with `sluice copy` "
                                  "without `--follow`, or with `snapshot_only`."});
  }
  if (!reads_log() && may_use_database_) return;
  if (!reads_log()) {
    throw ConnectorError("mysql.setup", fmt::format("the user may not read database {}", quote_name(database())),
                         {.hint = fmt::format("Run GRANT SELECT ON {}.* TO {}.", quote_name(database()), account_)});
  }
  Obstacles obstacles{.lacks_select = !may_use_database_};
  const auto require = [&](const std::string& name, const std::string& value) {
    if (variables_.contains(name) && variables_[name] != value) obstacles.settings.emplace_back(name, value);
  };
  require("log_bin", "ON");
  require("binlog_format", "ROW");
  require("binlog_row_image", "FULL");
  require("binlog_row_value_options", "");
  const std::string relays = variables_.contains("log_replica_updates") ? "log_replica_updates" : "log_slave_updates";
  if (variable(relays) == "OFF" && is_replica()) require(relays, "ON");
  if (obstacles.settings.empty() && !obstacles.lacks_select) return;
  obstacles.lacks_replication = !may_read_log();
  throw_obstacles(*this, obstacles);
}

bool Server::may_read_log() {
  try {
    sql_->query("SHOW BINARY LOGS");
  } catch (const mysql::ServerError& error) {
    if (error.number() == ER_SPECIFIC_ACCESS_DENIED_ERROR) return false;
  }
  return may_dump(*this);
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

Charset& Server::charset_named(const std::string& name) {
  if (!collations_.contains(name)) {
    const auto rows =
        sql_->query("SELECT id FROM information_schema.collations WHERE is_default = 'Yes' AND character_set_name = " +
                    sql_->literal(name == "utf8" ? "utf8mb3" : name) + " OR collation_name = " + sql_->literal(name + "_bin"));
    if (rows.empty()) throw Undecodable(fmt::format("the server has no character set {}", name));
    collations_[name] = parse_number(rows[0].at(0)).value_or(0);
  }
  return charset(collations_[name]);
}

const char* Server::log_status_statement() const {
  return is_mariadb() || variable("version").starts_with("8.0.") ? "SHOW MASTER STATUS" : "SHOW BINARY LOG STATUS";
}

// File, Position, Binlog_Do_DB, Binlog_Ignore_DB
std::vector<std::string> Server::log_status() {
  try {
    return sql_->query(log_status_statement()).at(0);
  } catch (const mysql::ServerError& error) {
    if (error.number() != ER_SPECIFIC_ACCESS_DENIED_ERROR) throw;
    throw_missing_grant();
  }
}

void Server::throw_missing_grant() {
  throw_obstacles(*this, {.lacks_replication = true});
}

Bookmark Server::end_of_log() {
  const std::vector<std::string> status = log_status();
  return {.file = status.at(0), .offset = std::stoll(status.at(1))};
}

Location Server::log_end() {
  return location_of(end_of_log());
}

GtidSet Server::visible_gtids() {
  std::string value = "@@global.gtid_executed";
  if (is_mariadb()) {
    const Bookmark end = snapshot_end(*sql_);
    value = fmt::format("IFNULL(BINLOG_GTID_POS({}, {}), @@gtid_binlog_pos)", sql_->literal(end.file), end.offset);
  }
  return GtidSet::parse(sql_->query("SELECT " + value).at(0).at(0)).value();
}

// The server counts a transaction without a GTID as ongoing from before it is logged until it is visible. Commits follow the order of the
// log, so an invisible transaction up to the position would be counted together with every later one.
bool Server::has_committed_anonymous(const Position& position) {
  constexpr int kQuickTries = 3;
  const auto ongoing = [this] {
    return parse_number(sql_->query("SHOW GLOBAL STATUS LIKE 'Ongoing_anonymous_transaction_count'").at(0).at(1)).value_or(0);
  };
  std::uint64_t count = 0;
  for (int i = 0; i < kQuickTries; ++i) {
    if (count = ongoing(); count == 0) return true;
  }
  if (variable("binlog_order_commits") != "ON") return false;
  const std::uint64_t later = count_anonymous_after(*this, position, 2 * count);
  return ongoing() <= later;
}

bool Server::has_committed(const Position& position) {
  if (!is_mariadb()) return visible_gtids().contains(position.gtids) && (position.offset == 0 || has_committed_anonymous(position));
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
