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

enum class PointTime : std::uint8_t { kLog, kOrigin };
constexpr auto enum_names(PointTime /*unused*/) {
  return std::to_array<EnumName<PointTime>>({{"log", PointTime::kLog}, {"origin", PointTime::kOrigin}});
}

enum class Nested : std::uint8_t { kFlatten, kJson, kWarn };
constexpr auto enum_names(Nested) {
  return std::to_array<EnumName<Nested>>({{"flatten", Nested::kFlatten}, {"json", Nested::kJson}, {"warn", Nested::kWarn}});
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
  PointTime point_time = PointTime::kLog;
  Precision precision = Precision::kMilliseconds;
  Nested nested = Nested::kWarn;
  Secret token{};

  static void bind(Binding<Settings>& b);
  void validate() const;
};

}  // namespace sluice::influxdb_sink
