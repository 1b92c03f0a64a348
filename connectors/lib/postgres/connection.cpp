// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/postgres/connection.hpp"

#include <poll.h>

#include <algorithm>
#include <array>

#include <fmt/format.h>

namespace sluice::postgres {
namespace {

constexpr std::uint64_t kNsPerMs = 1'000'000;
constexpr std::uint64_t kCancelCheckMs = 50;
constexpr int kOldestServer = 130000;
constexpr const char* kSessionSettings =
    "SET DateStyle = ISO; SET IntervalStyle = postgres; SET TimeZone = UTC; SET extra_float_digits = 3; SET bytea_output = hex;"
    "SET standard_conforming_strings = on; SET default_transaction_isolation = 'read committed'";

[[noreturn]] void throw_connection_error(std::string reason) {
  std::erase(reason, '\t');
  while (reason.ends_with('\n')) reason.pop_back();
  std::ranges::replace(reason, '\n', ' ');
  throw ConnectorError("postgres.connection", "PostgreSQL connection failed: " + reason,
                       {.hint = "Check that the server is running, and check `connection`, `password` and pg_hba.conf."});
}

}  // namespace

void ConnectionConfig::validate_connection() const {
  // libpq's own message would quote the string, which may hold a password.
  PQconninfoOption* const options = PQconninfoParse(std::string(connection.reveal()).c_str(), nullptr);
  if (options == nullptr) {
    throw ConfigError("/connection", "not a valid libpq connection string",
                      "Use postgresql://USER@HOST:5432/DATABASE or \"host=HOST dbname=DATABASE user=USER\".");
  }
  PQconninfoFree(options);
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
  throw SqlError(sqlstate, message, field(PG_DIAG_MESSAGE_HINT));
}

Connection::Connection(const ConnectionConfig& config, const Context& context, Kind kind) : context_(context) {
  // Options before dbname are defaults for the connection string. Those after it override it, unless they are empty.
  const auto options = std::to_array<std::pair<const char*, std::string>>({
      {"fallback_application_name", fmt::format("sluice {}", context.connector_key())},
      {"keepalives_idle", "30"},
      {"keepalives_interval", "10"},
      {"tcp_user_timeout", "60000"},
      {"dbname", std::string(config.connection.reveal())},
      {"password", std::string(config.password.reveal())},
      {"client_encoding", "UTF8"},
      {"replication", kind == Kind::kReplication ? "database" : "false"},
  });
  std::vector<const char*> names(options.size() + 1);
  std::vector<const char*> values(options.size() + 1);
  for (std::size_t i = 0; i < options.size(); ++i) {
    names[i] = options[i].first;
    values[i] = options[i].second.c_str();
  }
  connection_.reset(PQconnectStartParams(names.data(), values.data(), /*expand_dbname=*/1));
  require(PQstatus(get()) != CONNECTION_BAD);
  PQsetNoticeProcessor(get(), [](void*, const char*) {}, nullptr);
  const std::uint64_t deadline = deadline_after(context, config.connect_timeout);
  for (auto step = PGRES_POLLING_WRITING; step != PGRES_POLLING_OK; step = PQconnectPoll(get())) {
    require(step != PGRES_POLLING_FAILED);
    socket_ = PQsocket(get());
    while (!wait(step == PGRES_POLLING_READING ? POLLIN : POLLOUT, deadline)) {
      if (context.monotonic_ns() >= deadline)
        throw_connection_error(fmt::format("timeout connecting to {}:{}", PQhost(get()), PQport(get())));
    }
  }
  require(PQsetnonblocking(get(), 1) == 0);
  if (PQserverVersion(get()) < kOldestServer) throw ConfigError("/connection", "the server is older than PostgreSQL 13");
  query(kSessionSettings);
}

void Connection::send(const std::string& sql, const Parameters& parameters) {
  if (parameters.empty()) {
    require(PQsendQuery(get(), sql.c_str()) == 1);
    return;
  }
  std::vector<const char*> values(parameters.size());
  std::ranges::transform(parameters, values.begin(), [](const std::string& value) { return value.c_str(); });
  require(PQsendQueryParams(get(), sql.c_str(), static_cast<int>(values.size()), nullptr, values.data(), nullptr, nullptr, 0) == 1);
}

Rows Connection::query(const std::string& sql, const Parameters& parameters) {
  send(sql, parameters);
  return finish();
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

Rows Connection::next_result() {
  while (PQisBusy(get()) != 0) {
    if (wait(POLLIN)) require(PQconsumeInput(get()) == 1);
  }
  return Rows(PQgetResult(get()));
}

Rows Connection::finish() {
  flush();
  Rows last;
  while (Rows result = next_result()) {
    last = std::move(result);
    if (last.status() == PGRES_COPY_IN || last.status() == PGRES_COPY_BOTH || PQstatus(get()) == CONNECTION_BAD) break;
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
  const std::uint64_t now = context_.monotonic_ns();
  const std::uint64_t timeout = deadline_ns <= now ? 0 : std::min(kCancelCheckMs, ((deadline_ns - now) / kNsPerMs) + 1);
  pollfd entry{.fd = socket_, .events = events, .revents = 0};
  return ::poll(&entry, 1, static_cast<int>(timeout)) > 0;
}

void Connection::require(bool ok) const {
  if (!ok) throw_connection_error(PQerrorMessage(get()));
}

bool is_identifier(std::string_view name) {
  return !name.empty() && name.size() <= kIdentifierBytesMax && name.find('\0') == std::string_view::npos;
}

std::uint64_t deadline_after(const Context& context, Duration delay) {
  return context.monotonic_ns() + (static_cast<std::uint64_t>(delay.count()) * kNsPerMs);
}

}  // namespace sluice::postgres
