// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <map>
#include <memory>

#include "binlog/charset.hpp"
#include "settings.hpp"
#include "state.hpp"

namespace sluice::mysql_cdc {

// A place in the binary log of one server.
struct Location {
  std::uint64_t file = 0;
  std::uint64_t offset = 0;

  [[nodiscard]] static Location of(std::string_view file, std::uint64_t offset);
  friend auto operator<=>(const Location&, const Location&) = default;
};

// The worst of the channels through which a server replicates.
struct ReplicaHealth {
  Problem stopped = {};
  Problem unknown = {};  // the server seems to be a replica, and the user may not see its status
  std::int64_t lag_s = 0;
};

// The captured server, and a connection for short queries to it.
class Server {
 public:
  Server(const Settings& settings, const Context& context);

  // Throws ConnectorError with every setting that the capture lacks, and with the missing grants.
  void check_settings();
  [[noreturn]] void throw_missing_grant();
  // Opens another connection, and makes sure that it has reached the same server.
  [[nodiscard]] std::unique_ptr<Connection> connect(std::optional<Duration> timeout = {}) const;

  [[nodiscard]] Connection& sql() { return *sql_; }
  [[nodiscard]] const Context& context() const { return context_; }
  [[nodiscard]] bool is_mariadb() const { return sql_->is_mariadb(); }
  // False with `snapshot_only`. The server may then have no binary log, and the user no grant but SELECT.
  [[nodiscard]] bool reads_log() const { return !settings_.snapshot_only; }
  // Stays the same across restarts, and differs between a primary and its replicas.
  [[nodiscard]] std::string name() const { return variable(is_mariadb() ? "server_id" : "server_uuid"); }
  // Connection::server_identity of this server, and of those that it replicates as far as it knows them.
  [[nodiscard]] const std::vector<std::string>& identities() const { return identities_; }
  [[nodiscard]] const std::string& database() const { return settings_.database; }
  [[nodiscard]] const std::string& account() const { return account_; }
  // As of check_settings. Empty if the server has no such variable.
  [[nodiscard]] std::string variable(const std::string& name) const;
  [[nodiscard]] bool logs_database(std::string_view database) const;
  [[nodiscard]] bool filters_log() const { return !logged_databases_.empty() || !ignored_databases_.empty(); }
  // MariaDB's CREATE_TIME is the time of a file's last change, and Kubernetes changes the owner of every file just before a start.
  [[nodiscard]] bool touched_files_at(std::int64_t time_s);
  // Whether the server gives every transaction a GTID.
  [[nodiscard]] bool has_gtids() const { return is_mariadb() || variable("gtid_mode") == "ON"; }
  // Asks the server. The result is empty for a primary.
  [[nodiscard]] ReplicaHealth replica_health();
  // Applies lower_case_table_names.
  [[nodiscard]] std::string fold(const std::string& name);
  [[nodiscard]] TableName fold(const TableName& name) { return {fold(name.database), fold(name.table)}; }
  [[nodiscard]] Charset& charset(std::uint64_t collation);
  [[nodiscard]] Charset& charset_named(const std::string& name);

  // Every visible transaction is logged before it.
  [[nodiscard]] Location log_end();
  // Returns one row that starts with the file and the offset of log_end.
  [[nodiscard]] const char* log_status_statement() const;
  [[nodiscard]] Bookmark end_of_log();
  [[nodiscard]] GtidSet visible_gtids();
  // A transaction is sent before it is visible, for example while it waits for a semi-synchronous replica.
  [[nodiscard]] bool has_committed(const Position& position);
  void saw_xa_commit(std::string xid);

 private:
  [[nodiscard]] std::vector<std::string> log_status();
  [[nodiscard]] bool is_replica();
  [[nodiscard]] bool may_read_log();
  [[nodiscard]] bool has_committed_anonymous(const Position& position);
  [[nodiscard]] std::unique_ptr<Connection> connect_first();

  const Settings& settings_;
  const Context& context_;
  std::vector<std::string> identities_;
  bool may_use_database_ = true;
  std::unique_ptr<Connection> sql_;
  std::string account_;
  std::map<std::string, std::string> variables_;
  std::string logged_databases_;
  std::string ignored_databases_;
  std::map<std::uint64_t, Charset> charsets_;
  std::map<std::string, std::uint64_t> collations_;  // one of each character set
  std::deque<std::string> recent_xids_;
};

// MariaDB only: the end of the last transaction that the connection's snapshot sees, or that is visible if it has none.
[[nodiscard]] Bookmark snapshot_end(Connection& sql);
[[nodiscard]] inline Location location_of(const Bookmark& mark) {
  return Location::of(mark.file, static_cast<std::uint64_t>(mark.offset));
}

}  // namespace sluice::mysql_cdc
