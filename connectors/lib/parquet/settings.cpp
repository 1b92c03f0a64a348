// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/parquet/settings.hpp"

#include <fmt/format.h>

#include "connectors/lib/parquet/schema.hpp"

namespace sluice::parquet {

void WriterSettings::bind(Binding<WriterSettings>& b) {
  b.optional("columns", &WriterSettings::columns, {},
             "Types by column name, such as `price = \"decimal(10,2)\"`. They override the source's types and inference.");
  b.optional("codec", &WriterSettings::codec, Codec::kSnappy, "Compression of the pages inside each file.");
  b.optional("row_group_size", &WriterSettings::row_group_size, 32 * kMiB, {kKiB, 512 * kMiB},
             "Start a new row group after this many uncompressed bytes.");
  b.optional("max_columns", &WriterSettings::max_columns, 1000, {1, 20'000},
             "A record is dead-lettered if inference would exceed this number of columns, nested ones included.");
  b.optional("skip_tombstones", &WriterSettings::skip_tombstones, false, "Skip tombstones instead of dead-lettering them.");
}

const char* WriterSettings::codec_name() const {
  static constexpr std::array kNames{"uncompressed", "snappy", "gzip", "zstd"};
  return kNames.at(static_cast<std::size_t>(codec));
}

void WriterSettings::check() const {
  for (const auto& [name, type] : columns) {
    try {
      if (name.find('\0') != std::string::npos) throw std::invalid_argument("its name has a NUL character");
      Schema schema;
      schema.declare(schema.member(kRoot, name), type, Origin::kDeclared);
    } catch (const std::invalid_argument& error) {
      throw ConfigError("/parquet/columns", fmt::format("the column {} is invalid: {}", name, error.what()),
                        "use boolean, int32, int64, float, double, decimal(P,S), string, binary, json, date, time, timestamp, timestamptz, "
                        "list<T>, map<T> or struct<name: T, ...>");
    }
  }
}

}  // namespace sluice::parquet
