// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <mysql.h>

#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "settings.hpp"

namespace sluice::mysql_sink {

// A session in utf8mb4, UTC and strict mode. Cancellation interrupts every wait except a DNS lookup and a login over TLS.
class Connection {
 public:
  using Rows = std::vector<std::vector<std::string>>;  // NULL reads as ""

  Connection(const Settings& settings, const Context& context);

  // Throws RecordError if a value is at fault, and ConnectorError otherwise.
  Rows query(std::string_view sql);
  [[nodiscard]] std::uint64_t matched_rows() const { return mysql_affected_rows(handle_.get()); }
  [[nodiscard]] std::size_t max_statement_bytes() const { return max_statement_bytes_; }

  // Escapes any bytes as a string literal.
  void append_literal(std::string_view text, std::string& sql) const;
  [[nodiscard]] std::string literal(std::string_view text) const;

 private:
  struct Close {
    void operator()(MYSQL* handle) const { mysql_close(handle); }
  };

  // With TLS the library blocks without calling its wait callback, and it mishandles writes to a non-blocking socket.
  class Interrupt {
   public:
    explicit Interrupt(int socket);
    Interrupt(const Interrupt&) = delete;
    Interrupt& operator=(const Interrupt&) = delete;
    ~Interrupt();
    void operator()() const;

   private:
    int socket_;  // a duplicate, because the library closes its own after an error
  };

  void set_options(const Settings& settings);
  [[noreturn]] void throw_error() const;

  const Context& context_;
  const bool mirrors_;
  std::unique_ptr<MYSQL, Close> handle_;
  std::optional<std::stop_callback<Interrupt>> interrupt_;
  std::size_t max_statement_bytes_ = SIZE_MAX;
};

[[nodiscard]] std::string quote_name(std::string_view name);
[[noreturn]] void reject_record(std::string reason);

}  // namespace sluice::mysql_sink
