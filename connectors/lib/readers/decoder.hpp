// SPDX-License-Identifier: Apache-2.0
// What a Reader needs from each format.
#pragma once

#include <memory>

#include "connectors/lib/readers/reader.hpp"

namespace sluice::readers {

// The low bits of Position::detail. The values are stored.
enum class Kind : std::uint8_t { kUnknown, kLines, kCsv, kJson, kAvro, kContainer, kParquet };
inline constexpr int kKindBits = 3;
// The detail of a Parquet file that was read to its end. Any other is twice the number of consumed rows.
inline constexpr std::uint64_t kParquetFinished = 1;

[[nodiscard]] inline Kind kind_of(const Position& position) {
  return static_cast<Kind>(position.detail % (1U << kKindBits));
}
[[nodiscard]] inline Position make_position(std::uint64_t offset, Kind kind, std::uint64_t detail) {
  return {offset, offset == 0 ? 0 : detail << kKindBits | static_cast<std::uint64_t>(kind)};
}
// The detail that make_position was given, or 0 if the position is of another kind.
[[nodiscard]] inline std::uint64_t detail_of(const Position& position, Kind kind) {
  return kind_of(position) == kind ? position.detail >> kKindBits : 0;
}

struct Start {
  const Options& options;
  std::string_view head;  // the first bytes of the input; valid only during construction
  Position position;
  bool detected = false;      // the format was not configured
  bool joins_quotes = false;  // for lines: a line break inside a quoted CSV cell does not end the record
  CsvTable* csv_table = nullptr;
  bool follows_hole = false;  // only NUL bytes precede the position
};

// The functions have the contracts of Reader's.
class Decoder {
 public:
  virtual ~Decoder() = default;

  [[nodiscard]] virtual bool review(std::string_view /*chunk*/, bool /*last*/) { return false; }
  virtual void begin(const LineContext& /*context*/) {}
  virtual void feed(std::string_view chunk) = 0;
  [[nodiscard]] virtual Step drain(Consumer& consumer) = 0;
  [[nodiscard]] virtual Step flush(const Flush& flush, Consumer& consumer) = 0;
  [[nodiscard]] virtual Step complete_from(std::string_view /*head*/, Position& /*position*/, Consumer& /*consumer*/) {
    return Step::kMore;
  }
  [[nodiscard]] virtual Position position() const = 0;
  [[nodiscard]] virtual Held held() const = 0;
};

[[nodiscard]] std::unique_ptr<Decoder> make_lines_decoder(const Start& start);
[[nodiscard]] std::unique_ptr<Decoder> make_json_decoder(const Start& start);
[[nodiscard]] std::unique_ptr<Decoder> make_avro_decoder(const Start& start);
[[nodiscard]] std::unique_ptr<Decoder> make_container_decoder(const Start& start);
// CSV, and with `values` also JSON Lines.
[[nodiscard]] std::unique_ptr<Decoder> make_planned_decoder(const Start& start, PlannedValues* values);

// Returns ".csv" for "Orders.CSV.gz".
[[nodiscard]] std::string format_extension(std::string_view name);
// kUnknown if the content decides.
[[nodiscard]] Kind configured_kind(const Options& options);

}  // namespace sluice::readers
