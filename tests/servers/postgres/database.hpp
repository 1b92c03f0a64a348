// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <fstream>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sluice/testing/conformance.hpp>

#include "connectors/lib/postgres/row_format.hpp"

namespace sluice::postgres {

using Lines = std::vector<std::string>;
using ::testing::HasSubstr;

// A plain libpq session on the server that tests/support/postgres_server.py started.
class Client {
 public:
  Client() {
    // The tests drop everything in the database, so they must never reach a developer's own server.
    if (std::getenv("SLUICE_THROWAWAY_POSTGRES") == nullptr) {  // NOLINT(concurrency-mt-unsafe): nothing sets variables
      throw std::runtime_error("run this test through tests/support/postgres_server.py");
    }
    connection_.reset(PQconnectdb("dbname=postgres options=-cclient_min_messages=error"));
  }

  // The first column of each row.
  Lines operator()(const std::string& sql) const {
    const Rows rows(PQexec(connection_.get(), sql.c_str()));
    if (rows.status() == PGRES_FATAL_ERROR) throw std::runtime_error(PQerrorMessage(connection_.get()));
    Lines lines(static_cast<std::size_t>(rows.size()));
    for (std::size_t i = 0; i < lines.size(); ++i) lines[i] = rows.text(static_cast<int>(i), 0);
    return lines;
  }
  [[nodiscard]] bool holds(const std::string& condition) const {
    return (*this)(fmt::format("SELECT ({}), pg_sleep(0.005)", condition)) == Lines{"t"};
  }
  void await(const std::string& condition) const {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
    while (!holds(condition)) {
      if (std::chrono::steady_clock::now() > deadline) throw std::runtime_error("timed out waiting for " + condition);
    }
  }
  [[nodiscard]] bool blocks_somebody() const { return holds("EXISTS (SELECT FROM pg_locks WHERE NOT granted)"); }
  void disconnect_connectors() const {
    await("SELECT count(pg_terminate_backend(pid)) = 0 FROM pg_stat_activity WHERE application_name LIKE 'sluice%'");
  }

 private:
  std::unique_ptr<PGconn, void (*)(PGconn*)> connection_{nullptr, PQfinish};
};

// Empties the database and runs `setup`.
inline Client fresh_database(const std::string& setup) {
  Client db;
  db.disconnect_connectors();
  db("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots");
  db("DROP PUBLICATION IF EXISTS p; DROP SCHEMA public CASCADE; CREATE SCHEMA public;" + setup);
  return db;
}

inline std::string settings(std::string_view members) {
  return fmt::format(R"({{"connection": "dbname=postgres", "connect": {{"max_attempts": 1}}, {}}})", members);
}

inline std::string problem(const std::optional<Outcome>& outcome) {
  return outcome ? fmt::format("{}: {}", outcome->code, outcome->text) : "";
}

}  // namespace sluice::postgres
