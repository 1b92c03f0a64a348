// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <string>

#include "collection_filter.hpp"
#include "history.hpp"

namespace sluice::mongodb_source {

// The source's state. The copies come first, and the change stream then continues after `token`.
struct Position {
  struct Copy {
    Collection collection;
    std::string uuid;  // empty if the user may not see it
    bool is_signalled = false;
  };

  std::string name{};   // Settings::position_name
  std::string token{};  // BSON of the resume token
  std::deque<Copy> copies{};
  std::string copied_id{};     // BSON of {_id: ...} for the last emitted document of the first copy; empty at its start
  std::int64_t copy_time = 0;  // the copies must see every write up to this cluster time
  std::string signal_cursor{};
  Landmarks landmarks{};

  // Throws FatalError.
  [[nodiscard]] static Position decode(std::string_view state);
  [[nodiscard]] std::string encode() const;
  [[nodiscard]] std::string token_json() const;
  // Adds a signalled copy, unless one of this collection is still waiting.
  void request_copy(const Copy& copy, std::int64_t time);
  // Removes the copies of collections that the settings no longer select.
  void drop_excluded_copies(const Settings& settings);
  // Whether `token` is at or after a cluster time.
  [[nodiscard]] bool has_reached(std::int64_t time) const { return time_of_token(token) >= time; }
};

}  // namespace sluice::mongodb_source
