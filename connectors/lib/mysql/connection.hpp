// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <mysql.h>

#include <array>
#include <deque>
#include <exception>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/retry_call.hpp>
#include <sluice/tls_settings.hpp>

#include "connectors/lib/sql/text.hpp"
#include "connectors/lib/sql/watch/session_watch.hpp"

namespace sluice::mysql {

enum class TlsMode : std::uint8_t { kPreferred, kRequired, kDisabled };
constexpr auto enum_names(TlsMode /*tag*/) {
  return std::to_array<EnumName<TlsMode>>(
      {{"preferred", TlsMode::kPreferred}, {"required", TlsMode::kRequired}, {"disabled", TlsMode::kDisabled}});
}

struct TlsConfig : TlsSettings {
  bool verify_hostname = true;
  TlsMode mode = TlsMode::kPreferred;  // without `enabled`

  static void bind(Binding<TlsConfig>& b) {
    bind_tls(b, PrivateKey::kPlainFile);
    b.optional("verify_hostname", &TlsConfig::verify_hostname, true,
               "With `false`, accept any certificate that `ca_file` has signed. MySQL's generated certificate needs that.");
    b.optional("mode", &TlsConfig::mode, TlsMode::kPreferred,
               "Without `enabled`: use TLS if a remote server offers it or a local one needs it, always, or never. The certificate is not "
               "verified.");
  }
  // NOLINTNEXTLINE(bugprone-derived-method-shadowing-base-method): the binding calls it on this type
  void validate() const {
    TlsSettings::validate();
    if (enabled && mode == TlsMode::kDisabled)
      throw ConfigError("/mode", "`mode = \"disabled\"` contradicts the other TLS settings", "Remove one of them.");
    if (!verify_hostname && ca_file.empty())
      throw ConfigError("/verify_hostname", "`verify_hostname = false` needs `ca_file`", "Use the ca.pem of the server's data directory.");
  }
};

// The settings that all MySQL connectors share.
struct ConnectionConfig {
  std::string host;
  std::uint16_t port = 0;
  std::string database;
  std::string user;
  Secret password;
  Duration connect_timeout{};
  Duration timeout{};
  TlsConfig tls;
  RetryKeys connect;

  template <typename C>
  static void bind_login(Binding<C>& b, const char* database_description) {
    b.template required<std::string>("host", &C::host, {.min = 1, .max = 255}, "Host name or IP address of the server.");
    b.template optional<std::uint16_t>("port", &C::port, 3306, {1, 65'535}, "TCP port of the server.");
    b.template required<std::string>("database", &C::database, {.min = 1, .max = 64}, database_description);
    b.template required<std::string>("username", &C::user, {.min = 1, .max = 128}, "User name.");
    b.alias("user", "username");
    b.template optional<Secret>("password", &C::password, Secret(), "Password.");
  }
  template <typename C>
  static void bind_transport(Binding<C>& b) {
    using namespace std::chrono_literals;
    b.template optional<Duration>("connect_timeout", &C::connect_timeout, 10s, {1s, 10min}, "Timeout of one connection attempt.");
    b.template optional<Duration>("timeout", &C::timeout, 10min, {1s, 24h}, "Timeout of one statement.");
    b.template section<TlsConfig>("tls", &C::tls, "TLS settings.");
    bind_connect<C>(b, &C::connect);
  }
  void validate_connection() const {
    // The client library reads these as a host list or a connection plugin.
    if (host.find_first_of("/,;") != std::string::npos) throw ConfigError("/host", "`host` takes one host name, not a URL, path or list");
  }
};

// The server closes a connection that is idle for longer, which frees the locks of a frozen instance.
inline constexpr int kIdleSeconds = 60;

// An error response of the server.
class ServerError : public ConnectorError {
 public:
  ServerError(std::string text, unsigned number, std::string sqlstate, std::string hint = {})
      : ConnectorError("mysql.server", std::move(text), {.hint = std::move(hint)}), number_(number), sqlstate_(std::move(sqlstate)) {}

  [[nodiscard]] unsigned number() const { return number_; }
  [[nodiscard]] std::string_view sqlstate() const { return sqlstate_; }

 private:
  unsigned number_;
  std::string sqlstate_;
};

class ReadAhead;
using Statements = std::vector<std::string>;

// A session in utf8mb4, UTC and strict mode, without the server's limits on statements. Cancellation interrupts every wait except a DNS
// lookup and a login over TLS.
class Connection {
 public:
  using Rows = std::vector<std::vector<std::string>>;  // NULL reads as ""
  using ErrorFilter = bool (*)(unsigned code, std::string_view sqlstate);
  struct Result {
    Rows rows = {};
    std::uint64_t matched_rows = 0;
    std::exception_ptr error = {};  // a ServerError or RecordError

    void check() const {
      if (error) std::rethrow_exception(error);
    }
    [[nodiscard]] const Rows& value() const {
      check();
      return rows;
    }
  };

  // The limits of one request with several statements. The server keeps memory for each statement until the request ends.
  static constexpr std::size_t kRequestBytesMax = 1U << 20U;
  static constexpr std::size_t kRequestStatementsMax = 1000;

  Connection(const ConnectionConfig& settings, const Context& context, ErrorFilter is_record_fault = nullptr);
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  ~Connection();

  // Throws RecordError if the statement is too large or `is_record_fault` accepts the error, and ConnectorError otherwise.
  // The server refuses a second statement in the text.
  Rows query(std::string_view sql);
  // Sends statements together, in as few requests as the limits allow. None runs after one has failed, so only the last result can have an
  // error. A deadlock is thrown. The statements must have no SQL from outside, only quoted names and literals.
  [[nodiscard]] std::vector<Result> query_until_error(std::span<const std::string> statements);
  // The same, but throws that error.
  std::vector<Result> query_together(const Statements& statements);
  // The same, but goes on after each error, with another request.
  [[nodiscard]] std::vector<Result> query_all(const Statements& statements);
  // Sends statements that return no rows, and leaves their results to the next query. They may run after an earlier one has failed, even by
  // a deadlock, so `autocommit` must be off then. The first error is thrown by every later call, so that no commit can follow it.
  void send_ahead(std::span<const std::string> statements);
  // How many requests of send_ahead may await their results. With one, no statement runs after an error.
  [[nodiscard]] std::size_t unread_requests_max();
  [[nodiscard]] bool is_ahead() const { return !unread_requests_.empty(); }
  // For results whose columns differ between versions.
  using NamedRow = std::map<std::string, std::string>;
  [[nodiscard]] std::vector<NamedRow> query_named(std::string_view sql);
  // Passes each row of a SELECT to `receive` without storing the result.
  using Values = std::span<std::optional<std::string_view>>;
  void stream(std::string_view sql, const std::function<void(Values)>& receive);
  // Starts a SELECT whose rows next_row returns. The connection takes no other statement until the last row has been read.
  void open_cursor(std::string_view sql);
  // Starts the first SELECT, and sends later ones with it, so that open_cursor needs no round trip for them in this order. Any other
  // statement first reads and discards their rows.
  void open_cursors(const Statements& selects);
  [[nodiscard]] bool has_sent(std::string_view select) const { return !sent_selects_.empty() && sent_selects_.front() == select; }
  // The columns of the open SELECT. Valid until its last row has been read.
  [[nodiscard]] std::span<const MYSQL_FIELD> cursor_fields() const { return {mysql_fetch_fields(cursor_.get()), row_.size()}; }
  // Empty after the last row. Valid until the next call.
  [[nodiscard]] Values next_row();

  // Runs other functions of the client library, so that cancellation ends their waits.
  void call(const std::function<void(MYSQL*)>& work);
  // Sends a protocol command that the client library has no function for. read_packet returns the responses, each valid until the next
  // call.
  void send_command(std::uint8_t command, std::string_view body);
  [[nodiscard]] std::string_view read_packet();
  // Makes the current call and all later ones fail. Any thread may call it.
  void interrupt() const { watch_->interrupt(); }

  [[nodiscard]] bool is_mariadb() const { return mariadb_connection(handle_.get()) != 0; }
  // Such as 101106 for 10.11.6.
  [[nodiscard]] std::uint64_t server_version() const { return mysql_get_server_version(handle_.get()); }
  // The server's collation that compares bytes and does not pad.
  [[nodiscard]] std::string_view exact_collation() const { return is_mariadb() ? "utf8mb4_nopad_bin" : "utf8mb4_0900_bin"; }
  // Differs between any two running servers.
  [[nodiscard]] std::string server_identity() const { return identity_.value().at(0).at(0); }
  // Whether the server has lower_case_table_names.
  [[nodiscard]] bool folds_names() const { return folds_names_; }
  [[nodiscard]] bool is_in_transaction() const { return (handle_->server_status & SERVER_STATUS_IN_TRANS) != 0; }
  [[nodiscard]] std::uint64_t matched_rows() const { return mysql_affected_rows(handle_.get()); }
  [[nodiscard]] std::size_t max_statement_bytes() const { return max_statement_bytes_; }
  // Whether a statement has been too large and the server's limit has been raised since. Only a new connection gets that limit.
  [[nodiscard]] bool needs_larger_packets();

  // Escapes any bytes as a string literal.
  void append_literal(std::string_view text, std::string& sql) const;
  [[nodiscard]] std::string literal(std::string_view text) const;

 private:
  friend class ReadAhead;

  struct Close {
    void operator()(MYSQL* handle) const { mysql_close(handle); }
    void operator()(MYSQL_RES* result) const { mysql_free_result(result); }
  };

  struct LoginOnly {};

  Connection(const ConnectionConfig& settings, const Context& context, ErrorFilter is_record_fault, LoginOnly /*tag*/);
  void start_watch(const ConnectionConfig& settings, const std::string& lock);
  void set_options(const ConnectionConfig& settings, bool asks_for_tls);
  [[nodiscard]] bool try_login(const ConnectionConfig& settings, bool asks_for_tls);
  void log_in(const ConnectionConfig& settings);
  Rows query(std::string_view sql, std::vector<std::string>* names);
  void check_size(std::string_view sql);
  // These run inside a cancellable call. send_several returns how many of the statements have fitted into the request.
  void send_one(std::string_view sql);
  [[nodiscard]] std::size_t send_several(std::span<const std::string> statements);
  // Joins the leading statements that fit into one request, and returns their number. `joined` stays empty if only one fits.
  [[nodiscard]] std::size_t join(std::span<const std::string> statements, std::string& joined);
  // Waits for the results of send_ahead. Runs outside a cancellable call, before any other statement.
  void catch_up();
  void read_oldest_request();
  // Runs `work` as a cancellable call, and keeps its error for all later calls.
  void guard_pipeline(const std::function<void()>& work);
  void allow_several_statements(bool allows);
  void next_result();
  [[nodiscard]] Rows read_rows(std::vector<std::string>* names);
  void start_cursor();
  void discard_results();
  [[noreturn]] void throw_error(std::string hint = {}) const;

  const Context& context_;
  const ErrorFilter is_record_fault_;
  std::unique_ptr<sql::SessionWatch> watch_;  // null during the login
  std::unique_ptr<MYSQL, Close> handle_;
  // With TLS the library blocks without calling its wait callback, and it mishandles writes to a non-blocking socket.
  std::optional<std::stop_callback<std::function<void()>>> interrupt_;
  std::unique_ptr<MYSQL_RES, Close> cursor_;
  std::vector<std::optional<std::string_view>> row_;
  std::size_t max_statement_bytes_ = SIZE_MAX;
  bool refused_statement_ = false;
  bool allows_several_ = true;
  bool folds_names_ = false;
  bool has_proxy_ = true;
  Result identity_;
  std::size_t unread_requests_max_ = 0;      // 0 until send_ahead needs it
  std::deque<std::size_t> unread_requests_;  // the number of statements in each
  std::exception_ptr pipeline_error_;
  std::deque<std::string> sent_selects_;   // whose results follow that of cursor_
  const ReadAhead* read_ahead_ = nullptr;  // the innermost
};

[[nodiscard]] inline std::string quote_name(std::string_view name) {
  return sql::quote(name, '`');
}
[[noreturn]] inline void reject_record(std::string reason) {
  throw RecordError("mysql.record", std::move(reason));
}

}  // namespace sluice::mysql
