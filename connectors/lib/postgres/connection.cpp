// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/postgres/connection.hpp"

#include <poll.h>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "connectors/lib/postgres/connection_string.hpp"

namespace sluice::postgres {
namespace {

constexpr std::uint64_t kNsPerMs = 1'000'000;
constexpr std::uint64_t kCancelCheckMs = 50;
// Process ids can repeat between the servers behind one proxy.
constexpr const char* kSessionIdentity = "SELECT pg_backend_pid() || ' ' || extract(epoch FROM pg_postmaster_start_time())";
constexpr const char* kCurrentSchema = "coalesce(current_schema(), 'public')";
constexpr std::size_t kSessionsCheckedAtLoginMax = 32;
// An idle pool is detected in the first round. In a busy pool, another client can take the session between two queries.
constexpr int kPoolerProbeRounds = 8;

[[noreturn]] void throw_connection_error(std::string reason) {
  std::erase(reason, '\t');
  while (reason.ends_with('\n')) reason.pop_back();
  std::ranges::replace(reason, '\n', ' ');
  throw ConnectorError("postgres.connection", "PostgreSQL connection failed: " + reason,
                       {.hint = "Check that the server is running, and check its address, the login and pg_hba.conf."});
}

// A verbose message has the SQLSTATE before each text, and a line with the place in the server's source.
// A daemon retries a refused login, because a password may be rotating. A one-off job fails.
[[noreturn]] void throw_login_error(PGconn* connection, bool is_one_off) {
  std::string reason = PQerrorMessage(connection);
  bool is_refused = PQconnectionNeedsPassword(connection) == 1;
  for (std::size_t at = 0; (at = reason.find(":  ", at)) != std::string::npos;) {
    at += 3;
    const std::string state = reason.substr(at, 7);
    if (state.find_first_not_of("0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") != 5 || !state.ends_with(": ")) continue;
    // Invalid authorization, or a missing database.
    is_refused = is_refused || state.starts_with("28") || state.starts_with("3D000");
    reason.erase(at, state.size());
  }
  for (std::size_t at = 0; (at = reason.find("\nLOCATION:", at)) != std::string::npos;) reason.erase(at, reason.find('\n', at + 1) - at);
  try {
    throw_connection_error(std::move(reason));
  } catch (const ConnectorError& error) {
    if (!is_refused || !is_one_off) throw;
    throw FatalError(error.outcome().code, error.outcome().text, {.hint = error.outcome().hint});
  }
}

// No result if the server refuses the statement.
Rows try_query(Connection& connection, const std::string& statement) {
  try {
    return connection.query(statement);
  } catch (const SqlError&) {
    return Rows();
  }
}

std::string first_cell(Connection& connection, const std::string& statement) {
  const Rows rows = try_query(connection, statement);
  return !rows || rows.empty() ? "" : rows.text(0, 0);
}

// `identity` is the result of kSessionIdentity. A pooler that passes the session on releases the lock and changes the application name.
sql::ServerSession describe_session(std::string_view connector, std::string_view identity, std::uint64_t token, const char* application) {
  const std::string pid = string_literal(identity.substr(0, identity.find(' ')));
  const std::string server = string_literal(identity.substr(identity.find(' ') + 1));
  const std::string is_ours = fmt::format(
      "application_name = {} AND EXISTS (SELECT FROM pg_locks l WHERE l.pid = a.pid AND locktype = 'advisory' AND classid = '{}' "
      "AND objid = '{}')",
      string_literal(application == nullptr ? "" : application), token >> 32U, token & UINT32_MAX);
  return {.owner = fmt::format("{} {}", connector, server),
          .state_query = fmt::format("SELECT coalesce((SELECT CASE WHEN wait_event IN ('ClientRead', 'ClientWrite') THEN 'idle' "
                                     "WHEN wait_event LIKE 'WalSender%' THEN 'streaming' ELSE 'busy' END FROM pg_stat_activity "
                                     "WHERE pid = {} AND pid <> pg_backend_pid()), 'gone') "
                                     "WHERE extract(epoch FROM pg_postmaster_start_time()) = {}",
                                     pid, server),
          .kill_statement =
              fmt::format("SELECT CASE WHEN {} THEN pg_terminate_backend(pid) END FROM pg_stat_activity a WHERE pid = {}", is_ours, pid)};
}

}  // namespace

void ConnectionConfig::validate_connection() const {
  validate_connection_string(std::string(connection.reveal()));
}

void Rows::check() const {
  if (!result_ || (status() != PGRES_FATAL_ERROR && status() != PGRES_BAD_RESPONSE)) return;
  const auto field = [this](int code) {
    const char* const value = PQresultErrorField(get(), code);
    return std::string(value == nullptr ? "" : value);
  };
  const std::string sqlstate = field(PG_DIAG_SQLSTATE);
  if (sqlstate.empty()) throw_connection_error(PQresultErrorMessage(get()));
  std::string message = fmt::format("PostgreSQL error {}: {}", sqlstate, field(PG_DIAG_MESSAGE_PRIMARY));
  if (const std::string detail = field(PG_DIAG_MESSAGE_DETAIL); !detail.empty()) append_item(message, detail, ". ");
  std::string column = field(PG_DIAG_COLUMN_NAME);
  // For a value that its type rejects, only the context names the column: `COPY t, line 1, column v: "text"`.
  constexpr std::string_view kColumn = ", column ";
  const std::string context = sqlstate.starts_with("22") ? field(PG_DIAG_CONTEXT) : "";
  if (const std::size_t at = context.find(kColumn, context.find("COPY ")); column.empty() && at != std::string::npos)
    column = context.substr(at, context.find(": \"", at + kColumn.size()) - at).substr(kColumn.size());
  std::string hint = field(PG_DIAG_MESSAGE_HINT);
  if (hint.empty() && field(PG_DIAG_MESSAGE_PRIMARY).starts_with("permission denied for ")) hint = kGrantHint;
  throw SqlError(sqlstate, message, std::move(hint),
                 {.schema = field(PG_DIAG_SCHEMA_NAME),
                  .table = field(PG_DIAG_TABLE_NAME),
                  .column = column,
                  .type = field(PG_DIAG_DATATYPE_NAME),
                  .constraint = field(PG_DIAG_CONSTRAINT_NAME)});
}

Connection::Connection(const ConnectionConfig& config, const Context& context, Workload workload, Kind kind, Options options,
                       std::stop_token stop)
    : context_(context), stop_(std::move(stop)), timeout_(config.timeout) {
  // A pooler refuses the parameter even if it is false.
  if (kind == Kind::kReplication) options.emplace_back("replication", "database");
  while (!connect(config, options)) {
    if (!skip_host(options)) throw_connection_error(fmt::format("timeout connecting to {}:{}", PQhost(get()), PQport(get())));
  }
  require(PQsetnonblocking(get(), 1) == 0);
  if (PQserverVersion(get()) < config.oldest_server * 10000)
    throw ConfigError("/connection", fmt::format("the server is older than PostgreSQL {}", config.oldest_server));
  watch_ = std::make_unique<sql::SessionWatch>(context, socket_, "postgres.connection");
  if (kind == Kind::kProbe) return;
  const std::string identity = first_cell(*this, kSessionIdentity);
  // A pooler makes up the process id that it sends at login.
  const std::string pid = identity.empty() ? first_cell(*this, "SELECT pg_backend_pid()") : identity.substr(0, identity.find(' '));
  if (kind == Kind::kSql && pid != std::to_string(PQbackendPID(get())) && shares_session(config)) {
    throw ConfigError("/connection",
                      fmt::format("{}:{} is a pooler in transaction or statement mode, which would pass this connector's session "
                                  "settings and locks to other clients",
                                  PQhost(get()), PQport(get())),
                      "Connect directly to PostgreSQL, or use a pool in session mode (PgBouncer: pool_mode = session).");
  }
  start_session(config, workload, identity);
}

// The same round trip asks about the connector's earlier sessions, which have nearly always ended.
void Connection::start_session(const ConnectionConfig& config, Workload workload, const std::string& first_identity) {
  constexpr int kFirstStateColumn = 3;
  const sql::Query own = std::bind_front(first_cell, std::ref(*this));
  const std::uint64_t token = sql::new_session_token();
  std::string setup = session_setup(Workload::kCommon, PQserverVersion(get()));
  if (workload != Workload::kCommon) setup += session_setup(workload, PQserverVersion(get()));
  const std::string start = fmt::format("{}{}, {}, pg_try_advisory_lock({})", setup, kSessionIdentity, kCurrentSchema, token);
  std::vector<sql::ServerSession> earlier =
      sql::abandoned_by(describe_session(context_.connector_key(), first_identity, token, nullptr).owner);
  earlier.resize(std::min(earlier.size(), kSessionsCheckedAtLoginMax));
  std::string states;
  for (const sql::ServerSession& other : earlier) states += fmt::format(", ({})", other.state_query);
  Rows facts = try_query(*this, start + states);
  if (!facts && !states.empty()) facts = try_query(*this, start);
  const std::string identity = !facts || facts.empty() ? "" : facts.text(0, 0);
  if (identity.empty()) query(setup);  // the error has undone it
  if (!identity.empty()) first_schema_ = facts.text(0, 1);
  // A proxy that sends plain reads to a standby has two sessions, and one is idle while the other works.
  if (identity.empty() || (identity != first_identity && own(kSessionIdentity) != identity)) return watch_->disable();
  sql::ServerSession session = describe_session(context_.connector_key(), identity, token, PQparameterStatus(get(), "application_name"));
  std::set<std::string> gone;
  for (int i = kFirstStateColumn; i < PQnfields(facts.get()); ++i) {
    if (facts.view(0, i) == "gone") gone.insert(earlier.at(static_cast<std::size_t>(i - kFirstStateColumn)).state_query);
  }
  sql::end_abandoned_sessions(session.owner,
                              [&](const std::string& statement) { return gone.contains(statement) ? "gone" : own(statement); });
  watch_->start(std::move(session), [config, &context = context_, server = same_server()](const std::stop_token& stop) -> sql::Query {
    const auto second = std::make_shared<Connection>(config, context, Kind::kProbe, server, stop);
    return [second](const std::string& statement) { return first_cell(*second, statement); };
  });
}

const std::string& Connection::first_schema() {
  if (first_schema_.empty()) first_schema_ = query(fmt::format("SELECT {}", kCurrentSchema)).text(0, 0);
  return first_schema_;
}

// A pooler does not report its mode. The session is shared if this client moves to another one, or a second client gets it.
bool Connection::shares_session(const ConnectionConfig& config) {
  // Some proxies pin a client to its session at the first SET.
  query("SET debug_pretty_print TO DEFAULT");
  const std::string session = query(kSessionIdentity).text(0, 0);
  // If this connection fails, the mode is unknown, so the caller must retry.
  Connection other(config, context_, Kind::kProbe, same_server(), stop_);
  for (int round = 0; round < kPoolerProbeRounds; ++round) {
    if (query(kSessionIdentity).view(0, 0) != session) return true;
    // A full session pool never responds, so the query can stay pending for several rounds.
    if (PQisBusy(other.get()) == 0) other.send(kSessionIdentity, {});
    other.flush();
    if (other.wait(POLLIN)) other.require(PQconsumeInput(other.get()) == 1);
    if (PQisBusy(other.get()) == 0 && other.finish().view(0, 0) == session) return true;
  }
  return false;
}

bool Connection::connect(const ConnectionConfig& config, const Options& options) {
  // Options before dbname are defaults for the connection string. Those after it override it, unless they are empty.
  Options all = {{"fallback_application_name", fmt::format("sluice {}", context_.connector_key())},
                 {"keepalives_idle", "30"},
                 {"keepalives_interval", "10"},
                 {"tcp_user_timeout", "60000"},
                 {"dbname", std::string(config.connection.reveal())},
                 {"password", std::string(config.password.reveal())},
                 {"user", config.username},
                 {"client_encoding", "UTF8"}};
  if (const TlsSettings& tls = config.tls; tls.enabled) {
    // libpq before version 16 cannot find the system's CAs.
    all.insert(all.end(), {{"sslmode", "verify-full"},
                           {"sslrootcert", tls.ca_file.empty() ? system_ca_file() : tls.ca_file},
                           {"sslcert", tls.cert_file},
                           {"sslkey", tls.key_file},
                           {"sslpassword", std::string(tls.key_password.reveal())}});
  } else {
    const Options trusted = system_ca_options(std::string(config.connection.reveal()));
    all.insert(all.end(), trusted.begin(), trusted.end());
  }
  all.insert(all.end(), options.begin(), options.end());
  std::vector<const char*> names(all.size() + 1);
  std::vector<const char*> values(all.size() + 1);
  for (std::size_t i = 0; i < all.size(); ++i) {
    names[i] = all[i].first.c_str();
    values[i] = all[i].second.c_str();
  }
  connection_.reset(PQconnectStartParams(names.data(), values.data(), /*expand_dbname=*/1));
  require(PQstatus(get()) != CONNECTION_BAD);
  PQsetNoticeProcessor(get(), [](void*, const char*) {}, nullptr);
  PQsetErrorVerbosity(get(), PQERRORS_VERBOSE);
  std::string host;
  std::uint64_t deadline = 0;
  for (auto step = PGRES_POLLING_WRITING; step != PGRES_POLLING_OK; step = PQconnectPoll(get())) {
    if (step == PGRES_POLLING_FAILED) throw_login_error(get(), context_.is_one_off());
    socket_ = PQsocket(get());
    if (const std::string current = fmt::format("{}:{}", PQhost(get()), PQport(get())); std::exchange(host, current) != current) {
      deadline = deadline_after(context_, config.connect_timeout);
    }
    while (!wait(step == PGRES_POLLING_READING ? POLLIN : POLLOUT, deadline)) {
      if (context_.monotonic_ns() >= deadline) return false;
    }
  }
  PQsetErrorVerbosity(get(), PQERRORS_DEFAULT);
  return true;
}

// libpq's non-blocking interface cannot move on to the next host by itself.
bool Connection::skip_host(Options& options) const {
  std::map<std::string, std::vector<std::string>> lists = {{"host", {}}, {"hostaddr", {}}, {"port", {}}};
  const std::unique_ptr<PQconninfoOption, void (*)(PQconninfoOption*)> effective(PQconninfo(get()), PQconninfoFree);
  for (const PQconninfoOption* option = effective.get(); option != nullptr && option->keyword != nullptr; ++option) {
    if (option->val == nullptr || *option->val == '\0' || !lists.contains(option->keyword)) continue;
    std::vector<std::string>& list = lists[option->keyword];
    list.emplace_back();
    for (const char c : std::string_view(option->val)) c == ',' ? void(list.emplace_back()) : list.back().push_back(c);
  }
  const std::vector<std::string> hosts = lists[lists["host"].empty() ? "hostaddr" : "host"];
  const std::vector<std::string> ports = lists["port"];
  const auto is_current = [&](std::size_t i) {
    return hosts[i] == PQhost(get()) && (ports.size() != hosts.size() || ports[i].empty() || ports[i] == PQport(get()));
  };
  std::size_t current = 0;
  while (current < hosts.size() && !is_current(current)) ++current;
  if (hosts.size() < 2 || current == hosts.size()) return false;
  for (auto& [name, list] : lists) {
    if (list.size() != hosts.size()) continue;
    list.erase(list.begin() + static_cast<std::ptrdiff_t>(current));
    // An empty value would not override the connection string's.
    options.emplace_back(name, name == "port" && list == std::vector<std::string>{""} ? "5432" : fmt::to_string(fmt::join(list, ",")));
  }
  return true;
}

Connection::Options Connection::same_server() const {
  const std::string port = PQport(get());
  return {{"host", PQhost(get())}, {"hostaddr", PQhostaddr(get())}, {"port", port.empty() ? "5432" : port}};
}

void Connection::query_without_timeout(const std::string& sql) {
  forget_reads();
  send(sql, {});
  flush();
  Rows last;
  while (PQstatus(get()) != CONNECTION_BAD) {
    while (PQisBusy(get()) != 0) {
      context_.wake();  // shows that the call is alive
      if (wait(POLLIN)) require(PQconsumeInput(get()) == 1);
    }
    Rows result = next_result();
    if (!result) break;
    last = std::move(result);
  }
  last.check();
}

void Connection::stream(const std::string& sql, const Parameters& parameters) {
  send(sql, parameters);
  require(PQsetSingleRowMode(get()) == 1);
  flush();
}

Rows Connection::next_row() {
  Rows row = next_result();
  if (row.status() == PGRES_SINGLE_TUPLE) return row;
  row.check();
  finish();
  return Rows();
}

std::optional<std::string_view> Connection::next_copy_row(bool is_last_copy) {
  for (std::uint64_t deadline = 0;; await_input(deadline)) {
    char* data = nullptr;
    const int size = PQgetCopyData(get(), &data, /*async=*/1);
    copy_row_.reset(data);
    if (size > 0) return std::string_view(data, static_cast<std::size_t>(size));
    if (size == 0) continue;
    require(size == -1);
    next_result().check();
    if (is_last_copy) finish();
    return std::nullopt;
  }
}

Rows Connection::next_result() {
  for (std::uint64_t deadline = 0; PQisBusy(get()) != 0;) await_input(deadline);
  return Rows(PQgetResult(get()));
}

void Connection::await_input(std::uint64_t& deadline) {
  if (deadline == 0) deadline = timeout_.count() > 0 ? deadline_after(context_, timeout_) : SLUICE_NO_DEADLINE;
  if (deadline != SLUICE_NO_DEADLINE && context_.monotonic_ns() >= deadline) {
    throw ConnectorError("postgres.connection", "the server did not respond within " + format_duration(timeout_),
                         {.hint = "Look for locks in pg_stat_activity, or raise `timeout`."});
  }
  if (wait(POLLIN)) require(PQconsumeInput(get()) == 1);
}

Rows Connection::finish() {
  flush();
  Rows last;
  while (Rows result = next_result()) {
    last = std::move(result);
    const ExecStatusType status = last.status();
    if (status == PGRES_COPY_IN || status == PGRES_COPY_OUT || status == PGRES_COPY_BOTH || PQstatus(get()) == CONNECTION_BAD) break;
  }
  last.check();
  return last;
}

void Connection::flush() {
  while (const int pending = PQflush(get())) {
    require(pending == 1);
    if (wait(POLLIN | POLLOUT)) require(PQconsumeInput(get()) == 1);
  }
}

bool Connection::wait(short events, std::uint64_t deadline_ns) const {
  context_.throw_if_cancelled();
  if (stop_.stop_requested()) throw CancelledError();
  const std::uint64_t now = context_.monotonic_ns();
  if (now > limit_.first) throw ConnectorError("postgres.connection", "the server did not respond in time", {.hint = limit_.second});
  const std::uint64_t timeout = deadline_ns <= now ? 0 : std::min(kCancelCheckMs, ((deadline_ns - now) / kNsPerMs) + 1);
  pollfd entry{.fd = socket_, .events = events, .revents = 0};
  if (watch_) watch_->begin_wait();
  const bool is_ready = ::poll(&entry, 1, static_cast<int>(timeout)) > 0;
  if (watch_ && is_ready) watch_->end_wait();
  return is_ready;
}

void Connection::require(bool ok) const {
  if (ok) return;
  if (watch_ && watch_->has_stalled()) throw ConnectorError("postgres.connection", sql::kStallText, {.hint = sql::kStallHint});
  throw_connection_error(PQerrorMessage(get()));
}

bool is_identifier(std::string_view name) {
  return !name.empty() && name.size() <= kIdentifierBytesMax && name.find('\0') == std::string_view::npos;
}

std::string string_literal(std::string_view text) {
  std::string out = "E'";
  for (const char c : text) out.append(c == '\'' || c == '\\' ? 2 : 1, c);
  return out + '\'';
}

std::uint64_t deadline_after(const Context& context, Duration delay) {
  return context.monotonic_ns() + (static_cast<std::uint64_t>(delay.count()) * kNsPerMs);
}

}  // namespace sluice::postgres
