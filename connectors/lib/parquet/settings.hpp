// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>

#include <sluice/binding.hpp>

namespace sluice::parquet {

enum class Codec : std::uint8_t { kNone, kSnappy, kGzip, kZstd };

constexpr auto enum_names(Codec /*unused*/) {
  return std::to_array<EnumName<Codec>>(
      {{"none", Codec::kNone}, {"snappy", Codec::kSnappy}, {"gzip", Codec::kGzip}, {"zstd", Codec::kZstd}});
}

// A sink's [parquet] table.
struct WriterSettings {
  std::map<std::string, std::string> columns{};
  Codec codec = Codec::kSnappy;
  Size row_group_size{};
  std::uint32_t max_columns = 0;
  bool skip_tombstones = false;

  static void bind(Binding<WriterSettings>& b);
  // Throws ConfigError.
  void check() const;
  // As the library names it.
  [[nodiscard]] const char* codec_name() const;
};

}  // namespace sluice::parquet
