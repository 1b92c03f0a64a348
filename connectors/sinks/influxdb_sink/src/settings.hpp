// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include <sluice/http/bulk.hpp>

namespace sluice::influxdb_sink {

// The value is the power of ten that converts the unit to nanoseconds.
enum class Precision : std::uint8_t { kNanoseconds = 0, kMicroseconds = 3, kMilliseconds = 6, kSeconds = 9, kAuto = 255 };
constexpr auto enum_names(Precision) {
  return std::to_array<EnumName<Precision>>({{"s", Precision::kSeconds},
                                             {"ms", Precision::kMilliseconds},
                                             {"us", Precision::kMicroseconds},
                                             {"ns", Precision::kNanoseconds},
                                             {"auto", Precision::kAuto}});
}

inline constexpr const char* kPartitionTag = "sluice_partition";

struct Settings : BulkSettings {
  std::string database{};
  std::string retention_policy{};
  std::string bucket{};
  std::string org{};
  std::string measurement{};
  std::vector<std::string> tags{};
  std::vector<std::string> integer_fields{};
  std::string time_field{};
  Precision precision = Precision::kMilliseconds;
  Secret token{};

  static void bind(Binding<Settings>& b);
  void validate() const;
};

}  // namespace sluice::influxdb_sink
