// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "history.hpp"

namespace sluice::mongodb_source {

// The stored state of a Capture. Copies share the list of tables.
struct CaptureState {
  // A collection whose snapshot has begun at some time, so that sinks may know it.
  struct Table {
    // The stored values.
    enum class Phase : std::uint8_t {
      kStreaming,
      kRequested,   // a snapshot is due, and the changes are sent until it begins
      kIncomplete,  // a snapshot is due or running; without one, the changes are skipped
    };

    std::string id = {};
    std::int64_t version = 0;  // `commit` when its last snapshot began
    std::int64_t since = 0;    // that snapshot covers every change up to this cluster time
    Phase phase = Phase::kIncomplete;
    std::map<std::string, std::string> columns = {};  // DocumentRows::definitions of that snapshot
  };
  using Tables = std::map<std::string, Table, std::less<>>;

  std::string generation = {};     // random
  std::string layout = {};         // DocumentRows::layout
  std::string position_name = {};  // as in the settings
  std::string database = {};
  std::string token = {};    // BSON of the resume token
  std::int64_t commit = 0;   // the position of the events, which grows with each start and each snapshot
  std::string reading = {};  // the collection whose snapshot is running
  std::string cursor = {};   // its last sent key
  std::uint64_t rows = 0;    // sent of it
  Landmarks landmarks = {};

  // These two are not stored.
  std::int64_t through = 0;   // every change up to this cluster time has been sent
  std::uint64_t repairs = 0;  // the number of requests for single documents that have been served

  [[nodiscard]] const Tables& tables() const { return shared_->tables; }
  void edit_tables(const std::function<void(Tables&)>& edit);
  [[nodiscard]] bool shares_tables_with(const CaptureState& other) const { return shared_ == other.shared_; }

  [[nodiscard]] std::string encode() const;
  // Throws FatalError.
  [[nodiscard]] static CaptureState decode(std::string_view text);

 private:
  struct Shared {
    Tables tables;
    std::string encoded = "{}";
  };

  std::shared_ptr<const Shared> shared_ = std::make_shared<const Shared>();
};

// The state that each queued event refers to.
struct SharedCaptureState {
  std::shared_ptr<const CaptureState> state = std::make_shared<const CaptureState>();

  [[nodiscard]] std::string encode() const { return state->encode(); }
};

}  // namespace sluice::mongodb_source
