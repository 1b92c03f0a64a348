// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/mysql/connection.hpp"

#include <errmsg.h>
#include <fmt/format.h>
#include <mysqld_error.h>
#include <poll.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <chrono>
#include <iterator>
#include <numeric>

#include "connectors/lib/mysql/read_ahead.hpp"

namespace sluice::mysql {
namespace {

constexpr int kCancelCheckMs = 50;
constexpr std::size_t kPacketOverhead = 16;
constexpr std::size_t kPipelineRequests = 4;
constexpr unsigned kSecureTransportRequired = 3159;
// A server runs such a comment from the version on that it names.
constexpr const char* kMysqlLimitsOff = "/*!50708 , max_execution_time = 0 */";
constexpr const char* kMariadbLimitsOff =
    "/*M!100101 , max_statement_time = 0 */ "
    "/*M!100302 , idle_transaction_timeout = 0, idle_readonly_transaction_timeout = 0, idle_write_transaction_timeout = 0 */";

// The library's wait callback has no argument for user data.
thread_local const Context* waiting_context = nullptr;

class CancellableCall {
 public:
  CancellableCall(const Context& context, sql::SessionWatch* watch) : watch_(watch) {
    waiting_context = &context;
    if (watch_ != nullptr) watch_->begin_wait();
  }
  ~CancellableCall() {
    waiting_context = nullptr;
    if (watch_ != nullptr) watch_->end_wait();
  }

 private:
  sql::SessionWatch* watch_;
};

// Outside a CancellableCall, which means while closing, it does not wait.
int wait_for_socket(my_socket socket, my_bool is_read, int timeout_ms) {
  pollfd entry{.fd = socket, .events = static_cast<short>(is_read != 0 ? POLLIN : POLLOUT), .revents = 0};
  for (int waited = 0; waiting_context != nullptr && !waiting_context->cancelled() && (timeout_ms <= 0 || waited < timeout_ms);
       waited += kCancelCheckMs) {
    if (::poll(&entry, 1, kCancelCheckMs) > 0) return 1;
  }
  errno = ETIMEDOUT;
  return 0;
}

std::string login_hint(const ConnectionConfig& settings, unsigned code) {
  constexpr const char* kGenerated =
      "For the certificate that MySQL generates, set `tls.ca_file` to the ca.pem of its data directory, and `tls.verify_hostname = false`.";
  if (code == kSecureTransportRequired && settings.tls.mode == TlsMode::kDisabled) return "Remove `tls.mode`, or `ssl-mode` from the URL.";
  if (code == kSecureTransportRequired) return "The TLS handshake has failed. `tls.mode = \"required\"` shows its error.";
  if (code != CR_SSL_CONNECTION_ERROR || !settings.tls.enabled) return "";
  if (!settings.tls.verify_hostname) return "Check that `tls.ca_file` has signed the server's certificate.";
  return std::string("The server's certificate must be signed by `tls.ca_file`, and name the host. ") + kGenerated;
}

const char* identity_expression(const Connection& connection) {
  return connection.is_mariadb() ? "MD5(CONCAT_WS(' ', @@hostname, @@port, @@datadir, @@global.server_id))" : "@@server_uuid";
}

std::string first_cell(Connection& connection, const std::string& statement) {
  try {
    const Connection::Rows rows = connection.query(statement);
    return rows.empty() ? "" : rows[0].at(0);
  } catch (const ServerError&) {
    return "";
  }
}

}  // namespace

Connection::Connection(const ConnectionConfig& settings, const Context& context, ErrorFilter is_record_fault, LoginOnly /*tag*/)
    : context_(context), is_record_fault_(is_record_fault) {
  log_in(settings);
  watch_ = std::make_unique<sql::SessionWatch>(context, mysql_get_socket(handle_.get()), "mysql.connection");
  interrupt_.emplace(context.stop(), [this] { interrupt(); });
}

Connection::Connection(const ConnectionConfig& settings, const Context& context, ErrorFilter is_record_fault)
    : Connection(settings, context, is_record_fault, LoginOnly{}) {
  // A server can ignore the character set of the handshake.
  const std::string setup = fmt::format(
      "SET NAMES utf8mb4, sql_mode = 'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION,NO_AUTO_VALUE_ON_ZERO', time_zone = '+00:00', "
      "autocommit = 1, completion_type = 0, sql_safe_updates = 0, sql_select_limit = 18446744073709551615, sql_big_selects = 1, "
      "sql_buffer_result = 0, sql_auto_is_null = 0, sql_quote_show_create = 1, wait_timeout = {0}, net_read_timeout = {0}, "
      "net_write_timeout = {0} {1}",
      kIdleSeconds, is_mariadb() ? kMariadbLimitsOff : kMysqlLimitsOff);
  const std::string lock = fmt::format("'sluice_session_{:x}'", sql::new_session_token());
  // A proxy that makes up the id at login may spread the statements over several sessions, and interprets KILL itself.
  const std::vector<Result> results =
      query_all({setup, "SELECT @@max_allowed_packet, @@lower_case_table_names", fmt::format("SELECT {}", identity_expression(*this)),
                 fmt::format("SELECT CONNECTION_ID() = {} AND GET_LOCK({}, 0)", mysql_thread_id(handle_.get()), lock)});
  results[0].check();
  max_statement_bytes_ = std::stoull(results[1].value().at(0).at(0)) - kPacketOverhead;
  folds_names_ = results[1].rows[0].at(1) != "0";
  identity_ = results[2];
  if (identity_.error || results[3].error || results[3].rows.at(0).at(0) != "1") {
    watch_->disable();
  } else {
    has_proxy_ = false;
    start_watch(settings, lock);
  }
}

void Connection::start_watch(const ConnectionConfig& settings, const std::string& lock) {
  const sql::Query own = std::bind_front(first_cell, std::ref(*this));
  const auto id = mysql_thread_id(handle_.get());
  const std::string server = server_identity();
  sql::ServerSession session{
      .owner = fmt::format("{} {}", context_.connector_key(), server),
      .state_query = fmt::format(
          "SELECT IF(IS_USED_LOCK({0}) = {1}, (SELECT CASE WHEN command LIKE 'Binlog Dump%' THEN 'streaming' WHEN command = 'Sleep' "
          "OR state IN ('Reading from net', 'Writing to net', 'Receiving from client', 'Sending to client') THEN 'idle' ELSE 'busy' END "
          "FROM information_schema.processlist WHERE id = {1}), 'gone') FROM DUAL WHERE {2} = {3}",
          lock, id, identity_expression(*this), literal(server)),
      .kill_statement = fmt::format("KILL {}", id)};
  sql::end_abandoned_sessions(session.owner, own);
  ConnectionConfig brief = settings;
  brief.timeout = settings.connect_timeout;
  watch_->start(std::move(session), [brief, &context = context_](const std::stop_token& /*stop*/) -> sql::Query {
    const std::shared_ptr<Connection> second(new Connection(brief, context, nullptr, LoginOnly{}));
    return [second](const std::string& statement) { return first_cell(*second, statement); };
  });
}

// Freeing an open cursor would read all its remaining rows.
Connection::~Connection() {
  if (cursor_ || !sent_selects_.empty() || is_ahead()) interrupt();
}

bool Connection::try_login(const ConnectionConfig& settings, bool asks_for_tls) {
  handle_.reset(mysql_init(nullptr));
  if (!handle_) throw std::bad_alloc();
  set_options(settings, asks_for_tls);
  const CancellableCall call(context_, watch_.get());
  return mysql_real_connect(handle_.get(), settings.host.c_str(), settings.user.c_str(), std::string(settings.password.reveal()).c_str(),
                            settings.database.c_str(), settings.port, nullptr, CLIENT_FOUND_ROWS | CLIENT_MULTI_STATEMENTS) != nullptr;
}

void Connection::log_in(const ConnectionConfig& settings) {
  const bool needs_tls = settings.tls.enabled || settings.tls.mode == TlsMode::kRequired;
  const bool prefers_tls = !needs_tls && settings.tls.mode == TlsMode::kPreferred;
  // The library parses all the system's CAs for each TLS connection, which takes 0.1 s. That gains nothing on loopback.
  const bool is_local = settings.host == "localhost" || settings.host == "127.0.0.1" || settings.host == "::1";
  const bool starts_with_tls = needs_tls || (prefers_tls && !is_local);
  bool succeeded = try_login(settings, starts_with_tls);
  if (!succeeded && prefers_tls) {
    // An account with REQUIRE SSL is denied as for a wrong password. An old server may offer only versions that the library refuses.
    const unsigned code = mysql_errno(handle_.get());
    const bool may_need_tls =
        (code == ER_ACCESS_DENIED_ERROR || code == kSecureTransportRequired) && (handle_->server_capabilities & CLIENT_SSL) != 0;
    if (starts_with_tls ? code == CR_SSL_CONNECTION_ERROR : may_need_tls) succeeded = try_login(settings, !starts_with_tls);
  }
  // Unless it verifies the host name, the library goes on without TLS if the server offers none.
  const auto offered = handle_->server_capabilities;
  const bool is_plain = succeeded ? mysql_get_ssl_cipher(handle_.get()) == nullptr : offered != 0 && (offered & CLIENT_SSL) == 0;
  if (needs_tls && is_plain) {
    throw ConnectorError("mysql.connection", "the server does not offer TLS",
                         {.hint = "Give the server a certificate, or remove the `tls` settings."});
  }
  if (!succeeded) throw_error(login_hint(settings, mysql_errno(handle_.get())));
}

void Connection::set_options(const ConnectionConfig& settings, bool asks_for_tls) {
  const auto set = [this](mysql_option option, auto* value) {
    if (mysql_optionsv(handle_.get(), option, value) != 0) throw_error();
  };
  const auto set_number = [&](mysql_option option, std::int64_t value) {
    const auto number = static_cast<unsigned>(value);
    set(option, &number);
  };
  set(MARIADB_OPT_IO_WAIT, &wait_for_socket);
  set(MYSQL_SET_CHARSET_NAME, "utf8mb4");
  // The server may not ask for local files, a clear-text password or the daemon's Kerberos ticket.
  set(MARIADB_OPT_RESTRICTED_AUTH, "mysql_native_password,caching_sha2_password,sha256_password,client_ed25519");
  set_number(MYSQL_OPT_LOCAL_INFILE, 0);
  set_number(MYSQL_OPT_PROTOCOL, MYSQL_PROTOCOL_TCP);
  set_number(MYSQL_OPT_CONNECT_TIMEOUT, std::chrono::ceil<std::chrono::seconds>(settings.connect_timeout).count());
  for (const auto option : {MYSQL_OPT_READ_TIMEOUT, MYSQL_OPT_WRITE_TIMEOUT}) {
    set_number(option, std::chrono::ceil<std::chrono::seconds>(settings.timeout).count());
  }
  const my_bool tls = asks_for_tls ? 1 : 0;
  set(MYSQL_OPT_SSL_ENFORCE, &tls);
  // The library verifies the chain whenever it has a CA.
  const my_bool verifies_name = settings.tls.enabled && settings.tls.verify_hostname ? 1 : 0;
  set(MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &verifies_name);
  // This file has no RSA key, so a server without TLS cannot obtain the password by sending a key of its own.
  if (!settings.tls.verify_hostname) set(MYSQL_SERVER_PUBLIC_KEY, settings.tls.ca_file.c_str());
  if (!settings.tls.ca_file.empty()) set(MYSQL_OPT_SSL_CA, settings.tls.ca_file.c_str());
  if (settings.tls.cert_file.empty()) return;
  set(MYSQL_OPT_SSL_CERT, settings.tls.cert_file.c_str());
  set(MYSQL_OPT_SSL_KEY, settings.tls.key_file.c_str());
}

void Connection::throw_error(std::string hint) const {
  context_.throw_if_cancelled();
  if (watch_ && watch_->has_stalled()) throw ConnectorError("mysql.connection", sql::kStallText, {.hint = sql::kStallHint});
  const unsigned code = mysql_errno(handle_.get());
  const std::string text = fmt::format("{} (error {})", mysql_error(handle_.get()), code);
  if (is_record_fault_ != nullptr && is_record_fault_(code, mysql_sqlstate(handle_.get()))) reject_record(text);
  if (code >= CR_MIN_ERROR && code <= CR_MAX_ERROR) throw ConnectorError("mysql.connection", text, {.hint = std::move(hint)});
  throw ServerError(text, code, mysql_sqlstate(handle_.get()), std::move(hint));
}

void Connection::check_size(std::string_view sql) {
  if (sql.size() <= max_statement_bytes_) return;
  refused_statement_ = true;
  throw RecordError(
      "mysql.record", fmt::format("a row of {} bytes exceeds the server's max_allowed_packet", sql.size()),
      {.hint = fmt::format("Run SET GLOBAL max_allowed_packet = {} on the target.", std::bit_ceil(sql.size() + kPacketOverhead))});
}

void Connection::allow_several_statements(bool allows) {
  if (allows == allows_several_ || (handle_->server_capabilities & CLIENT_MULTI_STATEMENTS) == 0) return;
  if (mysql_set_server_option(handle_.get(), allows ? MYSQL_OPTION_MULTI_STATEMENTS_ON : MYSQL_OPTION_MULTI_STATEMENTS_OFF) != 0)
    throw_error();
  allows_several_ = allows;
}

void Connection::discard_results() {
  sent_selects_.clear();
  cursor_.reset();
  while (mysql_more_results(handle_.get()) != 0 && mysql_next_result(handle_.get()) == 0)
    mysql_free_result(mysql_use_result(handle_.get()));
}

// Only the server can tell whether a semicolon in a user's query or expression ends the statement.
void Connection::send_one(std::string_view sql) {
  discard_results();
  if (sql::has_character(sql, ';')) allow_several_statements(false);
  if (mysql_real_query(handle_.get(), sql.data(), sql.size()) != 0) throw_error();
}

std::size_t Connection::join(std::span<const std::string> statements, std::string& joined) {
  check_size(statements.front());
  const std::size_t count_max = (handle_->server_capabilities & CLIENT_MULTI_STATEMENTS) != 0 ? kRequestStatementsMax : 1;
  std::size_t count = 1;
  for (std::size_t bytes = statements.front().size(); count < std::min(count_max, statements.size()); ++count) {
    bytes += 1 + statements[count].size();
    if (bytes > std::min(kRequestBytesMax, max_statement_bytes_)) break;
  }
  for (const std::string& statement : statements.first(count > 1 ? count : 0)) sql::append_item(joined, statement, ";");
  return count;
}

std::size_t Connection::send_several(std::span<const std::string> statements) {
  discard_results();
  std::string joined;
  const std::size_t count = join(statements, joined);
  if (count > 1) allow_several_statements(true);
  const std::string& request = count == 1 ? statements.front() : joined;
  if (mysql_real_query(handle_.get(), request.data(), request.size()) != 0) throw_error();
  return count;
}

// MySQL and MariaDB read a request that has arrived early after they have responded to the last one. Aurora and proxies may lose it.
std::size_t Connection::unread_requests_max() {
  if (unread_requests_max_ == 0)
    unread_requests_max_ = has_proxy_ || !query("SHOW VARIABLES LIKE 'aurora_version'").empty() ? 1 : kPipelineRequests;
  return unread_requests_max_;
}

void Connection::send_ahead(std::span<const std::string> statements) {
  const std::size_t requests_max = unread_requests_max();
  guard_pipeline([&] {
    while (!statements.empty()) {
      std::string joined;
      const std::size_t count = join(statements, joined);
      // The unread results must fit into the socket's buffers, or both sides would wait to write.
      const auto is_full = [&] {
        return unread_requests_.size() >= requests_max ||
               std::accumulate(unread_requests_.begin(), unread_requests_.end(), count) > kRequestStatementsMax;
      };
      while (is_ahead() && (is_full() || (count > 1 && !allows_several_))) read_oldest_request();
      if (count > 1) allow_several_statements(true);
      const std::string& request = count == 1 ? statements.front() : joined;
      if (mysql_send_query(handle_.get(), request.data(), request.size()) != 0) throw_error();
      unread_requests_.push_back(count);
      statements = statements.subspan(count);
    }
  });
}

void Connection::catch_up() {
  if (!is_ahead() && !pipeline_error_) return;
  guard_pipeline([this] {
    while (is_ahead()) read_oldest_request();
  });
}

void Connection::read_oldest_request() {
  if (mysql_read_query_result(handle_.get()) != 0) throw_error();
  for (std::size_t i = 1; i < unread_requests_.front(); ++i) next_result();
  unread_requests_.pop_front();
}

void Connection::guard_pipeline(const std::function<void()>& work) {
  if (pipeline_error_) std::rethrow_exception(pipeline_error_);
  try {
    context_.throw_if_cancelled();
    const CancellableCall call(context_, watch_.get());
    work();
  } catch (const std::exception&) {
    pipeline_error_ = std::current_exception();
    throw;
  }
}

void Connection::next_result() {
  const int status = mysql_next_result(handle_.get());
  if (status > 0) throw_error();
  if (status < 0) throw ConnectorError("mysql.connection", "the server sent fewer results than the request had statements");
}

std::vector<Connection::Result> Connection::query_until_error(std::span<const std::string> statements) {
  catch_up();
  std::vector<Result> results;
  try {
    for (std::size_t sent = 0; results.size() < statements.size();) {
      context_.throw_if_cancelled();
      const CancellableCall call(context_, watch_.get());
      for (sent += send_several(statements.subspan(sent));; next_result()) {
        Rows rows = read_rows(nullptr);
        results.push_back({.rows = std::move(rows), .matched_rows = matched_rows()});
        if (results.size() == sent) break;
      }
      if (mysql_more_results(handle_.get()) != 0)
        throw ConnectorError("mysql.connection", "the server sent more results than the request had statements");
    }
  } catch (const ServerError& error) {
    // The server has rolled the transaction back, which no caller may overlook.
    if (error.number() == ER_LOCK_DEADLOCK) throw;
    results.push_back({.error = std::current_exception()});
  } catch (const RecordError&) {
    results.push_back({.error = std::current_exception()});
  }
  return results;
}

std::vector<Connection::Result> Connection::query_together(const Statements& statements) {
  std::vector<Result> results = query_until_error(statements);
  if (!results.empty()) results.back().check();
  return results;
}

std::vector<Connection::Result> Connection::query_all(const Statements& statements) {
  std::vector<Result> results;
  while (results.size() < statements.size())
    std::ranges::move(query_until_error(std::span(statements).subspan(results.size())), std::back_inserter(results));
  return results;
}

Connection::Rows Connection::query(std::string_view sql) {
  const Result* const known = read_ahead_ == nullptr ? nullptr : read_ahead_->find(sql);
  return known != nullptr ? known->value() : query(sql, nullptr);
}

Connection::Rows Connection::query(std::string_view sql, std::vector<std::string>* names) {
  catch_up();
  context_.throw_if_cancelled();
  check_size(sql);
  const CancellableCall call(context_, watch_.get());
  send_one(sql);
  return read_rows(names);
}

Connection::Rows Connection::read_rows(std::vector<std::string>* names) {
  Rows rows;
  if (mysql_field_count(handle_.get()) == 0) return rows;
  const std::unique_ptr<MYSQL_RES, void (*)(MYSQL_RES*)> result(mysql_store_result(handle_.get()), mysql_free_result);
  if (!result) throw_error();
  for (unsigned i = 0; names != nullptr && i < mysql_num_fields(result.get()); ++i)
    names->emplace_back(mysql_fetch_field_direct(result.get(), i)->name);
  while (MYSQL_ROW cells = mysql_fetch_row(result.get())) {
    const auto* lengths = mysql_fetch_lengths(result.get());
    auto& row = rows.emplace_back();
    for (unsigned i = 0; i < mysql_num_fields(result.get()); ++i) row.emplace_back(cells[i] != nullptr ? cells[i] : "", lengths[i]);
  }
  return rows;
}

std::vector<Connection::NamedRow> Connection::query_named(std::string_view sql) {
  std::vector<std::string> names;
  std::vector<NamedRow> named;
  for (auto& row : query(sql, &names)) {
    NamedRow& cells = named.emplace_back();
    for (std::size_t i = 0; i < row.size(); ++i) cells[names[i]] = std::move(row[i]);
  }
  return named;
}

bool Connection::needs_larger_packets() {
  return refused_statement_ && !query("SELECT 1 FROM DUAL WHERE @@global.max_allowed_packet > @@session.max_allowed_packet").empty();
}

void Connection::stream(std::string_view sql, const std::function<void(Values)>& receive) {
  open_cursor(sql);
  for (Values row = next_row(); !row.empty(); row = next_row()) receive(row);
}

void Connection::open_cursor(std::string_view sql) {
  catch_up();
  context_.throw_if_cancelled();
  const CancellableCall call(context_, watch_.get());
  cursor_.reset();
  // The server runs no statement after one that has failed.
  if (has_sent(sql) && mysql_more_results(handle_.get()) != 0) {
    sent_selects_.pop_front();
    next_result();
  } else {
    send_one(sql);
  }
  start_cursor();
}

void Connection::open_cursors(const Statements& selects) {
  catch_up();
  context_.throw_if_cancelled();
  const CancellableCall call(context_, watch_.get());
  const auto sent = std::span(selects).first(send_several(selects));
  sent_selects_.assign(sent.begin() + 1, sent.end());
  start_cursor();
}

void Connection::start_cursor() {
  cursor_.reset(mysql_use_result(handle_.get()));
  if (!cursor_) throw_error();
  row_.resize(mysql_num_fields(cursor_.get()));
}

Connection::Values Connection::next_row() {
  const CancellableCall call(context_, watch_.get());
  MYSQL_ROW cells = mysql_fetch_row(cursor_.get());
  if (cells == nullptr) {
    cursor_.reset();
    if (mysql_errno(handle_.get()) != 0) throw_error();
    return {};
  }
  const auto* lengths = mysql_fetch_lengths(cursor_.get());
  for (std::size_t i = 0; i < row_.size(); ++i)
    row_[i] = cells[i] != nullptr ? std::optional(std::string_view(cells[i], lengths[i])) : std::nullopt;
  return row_;
}

void Connection::call(const std::function<void(MYSQL*)>& work) {
  catch_up();
  context_.throw_if_cancelled();
  const CancellableCall cancellable(context_, watch_.get());
  if (!sent_selects_.empty()) discard_results();
  work(handle_.get());
}

// `methods` is in the library's public header, but is not documented.
void Connection::send_command(std::uint8_t command, std::string_view body) {
  const CancellableCall call(context_, watch_.get());
  if (handle_->methods->db_command(handle_.get(), static_cast<enum_server_command>(command), body.data(), body.size(), 1, nullptr) != 0)
    throw_error();
}

std::string_view Connection::read_packet() {
  const CancellableCall call(context_, watch_.get());
  const auto size = mysql_net_read_packet(handle_.get());
  if (static_cast<std::uint32_t>(size) == UINT32_MAX) throw_error();
  return {reinterpret_cast<const char*>(handle_->net.read_pos), size};
}

void Connection::append_literal(std::string_view text, std::string& sql) const {
  sql += '\'';
  const std::size_t start = sql.size();
  sql.resize(start + 2 * text.size() + 1);
  sql.resize(start + mysql_real_escape_string(handle_.get(), sql.data() + start, text.data(), text.size()));
  sql += '\'';
}

std::string Connection::literal(std::string_view text) const {
  std::string out;
  append_literal(text, out);
  return out;
}

}  // namespace sluice::mysql
