// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <mutex>
#include <string>
#include <string_view>

#include <sluice/binding.hpp>
#include <sluice/context.hpp>

namespace sluice {

struct GapSettings {
  std::string acknowledge_gaps_before{};

  // Config derives from this struct.
  template <typename Config>
  static void bind_gaps(Binding<Config>& b) {
    b.template optional<std::string>("acknowledge_gaps_before", &Config::acknowledge_gaps_before, "",
                                     "Clears the warning about data that was found lost before this RFC 3339 time.");
  }
  // Throws ConfigError.
  void validate_gaps() const;
};

// A warning that the origin has dropped unread data. The source keeps it in its state, so that it lasts until the operator acknowledges it.
// [any thread]
class GapReport {
 public:
  // `prevention` says how to avoid the next gap.
  GapReport(const Context& context, const GapSettings& settings, std::string code, std::string prevention);

  // Logs the gap and shows it as the newest one.
  void add(std::string text);
  // One line, or nothing if there is no gap.
  [[nodiscard]] std::string encode() const;
  // Shows the stored gaps again unless they are acknowledged. Throws FatalError if `line` is not from encode.
  void restore(std::string_view line);

 private:
  void show() const;

  const Context& context_;
  const std::string code_;
  const std::string prevention_;
  const std::int64_t acknowledged_us_;
  mutable std::mutex mutex_;
  std::uint64_t count_ = 0;
  std::int64_t newest_us_ = 0;
  std::string newest_;
};

}  // namespace sluice
