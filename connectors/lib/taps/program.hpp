// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <sluice/json_writer.hpp>

#include "connectors/lib/taps/change_events.hpp"
#include "connectors/lib/taps/invocation.hpp"
#include "connectors/lib/taps/key_census.hpp"
#include "connectors/lib/taps/protocol.hpp"
#include "connectors/lib/taps/stored_config.hpp"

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
  void start_run(Call call);
  // Reads one line or waits until the deadline. Returns whether it read a line. If the program fails, this ends it and throws an
  // OutcomeError with the end of its standard error; output() stays valid.
  bool advance(std::uint64_t deadline_ns);
  [[nodiscard]] bool active() const { return invocation_ != nullptr; }
  [[nodiscard]] Output& output() { return output_; }
  [[nodiscard]] Listener& listener() { return *this; }
  // Null unless the records are change events.
  [[nodiscard]] ChangeEvents* changes() { return changes_ ? &*changes_ : nullptr; }
  [[nodiscard]] const StoredConfig& config() const { return config_; }
  // The streams that the latest run has read to their end.
  [[nodiscard]] const std::set<std::string>& completed_streams() const { return completed_; }
  // The number of rows since the last call.
  std::uint64_t take_row_count() { return std::exchange(rows_read_, 0); }
  // Runs a discovery. Returns false if it is still active at the deadline.
  bool discover(std::uint64_t deadline_ns);
  // Lets the program run with a refresh token although the host cannot store the next one.
  void allow_spending_token() { may_spend_token_ = true; }
  // Stores a token that the active program has just rotated.
  void close();
  // Adds members to the state's open object.
  void write_state_members(JsonWriter& json) const;
  void restore(JsonValue state);
  // Returns the number of the warnings about stored records.
  std::size_t clear_record_warnings();

 private:
  void start(Call call, bool is_discovery);
  void read_line(std::string_view line);
  void read_message(std::string_view text);
  void finish();
  [[noreturn]] void fail(Outcome outcome);
  void prepare_config();
  void adopt_rewritten_config(bool has_ended);
  [[nodiscard]] bool takes_census(const Feed& feed) const;
  void warn_of_vanished_rows(const Feed& feed);

  void record(TapRecord record) override;
  void row(const Feed& feed, JsonValue data, TapRecord record, std::string_view version) override;
  void activated(const Feed& feed, std::string_view version) override;
  void completed(const Feed& feed) override;
  void state_changed() override;
  void log(LogLevel level, std::string_view text) override;
  void warn(Condition warning) override;
  void warn_of_records(Condition warning) override;
  void clear_warning(const std::string& code, const std::string& subject) override;
  void replace_config(std::string json) override;

  const TapSettings& settings_;
  Protocol& protocol_;
  Context& context_;
  StoredConfig config_;
  bool may_spend_token_ = false;
  std::string config_file_;  // of the current invocation, as last adopted
  std::uint64_t config_check_ns_ = 0;
  std::optional<ChangeEvents> changes_;
  KeyCensus census_;
  std::uint64_t rows_read_ = 0;
  std::set<std::string> completed_;
  std::set<std::string> versioned_;  // streams whose deletes ACTIVATE_VERSION shows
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
