// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "connectors/lib/taps/invocation.hpp"
#include "connectors/lib/taps/protocol.hpp"

namespace sluice::taps {

// Runs the user's program for a discovery or a run, passes its messages to the protocol, and collects the results.
class Program final : private Listener {
 public:
  struct Output {
    std::vector<TapRecord> records;
    std::size_t bytes = 0;
    bool state_changed = false;
  };

  Program(const TapSettings& settings, Protocol& protocol, Context& context);

  void start_discovery();
  void start_run();
  // Reads one line or waits until the deadline. Returns whether it read a line. If the program fails, this ends it and throws an
  // OutcomeError with the end of its standard error; output() stays valid.
  bool advance(std::uint64_t deadline_ns);
  [[nodiscard]] bool active() const { return invocation_ != nullptr; }
  [[nodiscard]] Output& output() { return output_; }
  [[nodiscard]] Listener& listener() { return *this; }
  // Runs a whole discovery.
  void discover();
  // The warnings about stored records, as a JSON array.
  [[nodiscard]] std::string record_warnings() const;
  void restore_record_warnings(JsonValue stored);
  // Returns their number.
  std::size_t clear_record_warnings();

 private:
  void start(Call call, bool is_discovery);
  void read_line(std::string_view line);
  void read_message(std::string_view text);
  void finish();
  [[noreturn]] void fail(Outcome outcome);
  void adopt_rewritten_config();

  void record(TapRecord record) override;
  void state_changed() override;
  void log(LogLevel level, std::string_view text) override;
  void warn(Condition warning) override;
  void warn_of_records(Condition warning) override;
  void clear_warning(const std::string& code, const std::string& subject) override;
  void replace_config(std::string json) override;

  const TapSettings& settings_;
  Protocol& protocol_;
  Context& context_;
  std::string config_;
  std::string given_config_;  // to the current invocation
  SecretMask mask_;
  std::unique_ptr<Invocation> invocation_;
  bool collects_document_ = false;
  std::string document_;
  Message message_;
  Output output_;
  std::set<std::pair<std::string, std::string>> warnings_;
  std::vector<Condition> record_warnings_;
};

}  // namespace sluice::taps
