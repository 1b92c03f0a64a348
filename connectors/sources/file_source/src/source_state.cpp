// SPDX-License-Identifier: Apache-2.0
#include "source_state.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

namespace sluice::file_source {
namespace {

constexpr std::uint64_t kWasActiveFlag = 1;
constexpr std::uint64_t kNewDeviceFlag = 2;
constexpr int kStateFlagBits = 2;
constexpr std::uint64_t kHasCsvColumns = 1U << 31U;  // in the number of files
constexpr std::uint64_t kHasCsvPlan = 1U << 30U;
constexpr std::uint64_t kHasContainers = 1U << 29U;
constexpr std::size_t kHostStateLimitBytes = std::size_t{1} << 20;
constexpr std::size_t kLongestWatermarkBytes = 14;

void put_state_integer(std::string& out, std::uint64_t value, int width) {
  for (int i = 0; i < width; ++i) out.push_back(static_cast<char>(value >> (8 * i)));
}

std::uint64_t take_state_integer(std::string_view& in, std::size_t width) {
  if (in.size() < width) throw CorruptState("the stored state is truncated");
  std::uint64_t value = 0;
  for (std::size_t i = 0; i < width; ++i) value |= static_cast<std::uint64_t>(static_cast<unsigned char>(in[i])) << (8 * i);
  in.remove_prefix(width);
  return value;
}

void put_varint(std::string& out, std::uint64_t value) {
  for (; value >= 0x80; value >>= 7) out.push_back(static_cast<char>(value | 0x80));
  out.push_back(static_cast<char>(value));
}

std::uint64_t take_varint(std::string_view& in) {
  std::uint64_t value = 0;
  for (int shift = 0; shift < 64; shift += 7) {
    const std::uint64_t byte = take_state_integer(in, 1);
    value |= (byte & 0x7F) << shift;
    if (byte < 0x80) return value;
  }
  throw CorruptState("the stored state has a number longer than 64 bits");
}

std::string_view take_state_text(std::string_view& in) {
  const std::uint64_t size = take_varint(in);
  if (size > in.size()) throw CorruptState("the stored state is truncated");
  return std::exchange(in, in.substr(size)).substr(0, size);
}

FilePosition take_version_1_position(std::string_view& in) {
  FilePosition file;
  for (std::uint64_t* field : {&file.id.device, &file.id.inode, &file.serial, &file.point.offset, &file.point.fingerprint}) {
    *field = take_state_integer(in, 8);
  }
  return file;
}

FilePosition take_position(std::string_view& in, const FileId& previous, std::uint32_t version) {
  FilePosition file;
  const std::uint64_t tag = take_varint(in);
  file.serial = tag >> kStateFlagBits;
  file.was_active = (tag & kWasActiveFlag) != 0;
  file.id.device = (tag & kNewDeviceFlag) != 0 ? take_varint(in) : previous.device;
  file.id.inode = take_varint(in) ^ previous.inode;
  file.point.offset = take_varint(in);
  file.point.fingerprint = take_state_integer(in, 8);
  file.family = static_cast<std::uint32_t>(take_state_integer(in, 4));
  if (version > 2) file.point.detail = take_varint(in);
  return file;
}

// Newest first. If the state is full, positions take precedence and the oldest watermarks are left out.
void put_watermarks(std::string& out, const FamilyTimes& watermarks) {
  std::vector<std::pair<std::int64_t, std::uint32_t>> by_time;
  by_time.reserve(watermarks.size());
  for (const auto& [family, time] : watermarks) by_time.emplace_back(time, family);
  std::sort(by_time.rbegin(), by_time.rend());
  std::uint64_t previous = 0;
  for (const auto& [time, family] : by_time) {
    if (out.size() + kLongestWatermarkBytes > kHostStateLimitBytes) break;
    put_state_integer(out, family, 4);
    put_varint(out, static_cast<std::uint64_t>(time) ^ previous);
    previous = static_cast<std::uint64_t>(time);
  }
}

FamilyTimes take_watermarks(std::string_view& in) {
  FamilyTimes watermarks;
  for (std::uint64_t time = 0; !in.empty();) {
    const auto family = static_cast<std::uint32_t>(take_state_integer(in, 4));
    time ^= take_varint(in);
    watermarks[family] = static_cast<std::int64_t>(time);
  }
  return watermarks;
}

}  // namespace

std::string encode_state(const SourceState& state) {
  std::string out;
  put_state_integer(out, state.next_serial, 8);
  put_state_integer(out,
                    state.files.size() | (state.csv_columns.empty() ? 0 : kHasCsvColumns) | (state.csv_plan.empty() ? 0 : kHasCsvPlan) |
                        (state.containers.empty() ? 0 : kHasContainers),
                    4);
  if (!state.csv_columns.empty()) put_varint(out, state.csv_columns.size());
  for (const std::uint64_t column : state.csv_columns) put_state_integer(out, column, 8);
  if (!state.csv_plan.empty()) put_varint(out, state.csv_plan.size());
  out += state.csv_plan;
  if (!state.containers.empty()) put_varint(out, state.containers.size());
  for (const auto& [family, name] : state.containers) {
    put_state_integer(out, family, 4);
    put_varint(out, name.size());
    out += name;
  }
  FileId previous;
  for (const FilePosition& file : state.files) {
    const bool new_device = file.id.device != previous.device;
    put_varint(out, file.serial << kStateFlagBits | (new_device ? kNewDeviceFlag : 0) | (file.was_active ? kWasActiveFlag : 0));
    if (new_device) put_varint(out, file.id.device);
    put_varint(out, file.id.inode ^ previous.inode);
    put_varint(out, file.point.offset);
    put_state_integer(out, file.point.fingerprint, 8);
    put_state_integer(out, file.family, 4);
    put_varint(out, file.point.detail);
    previous = file.id;
  }
  put_watermarks(out, state.watermarks);
  return out;
}

SourceState decode_state(std::string_view bytes, std::uint32_t version) {
  if (version < 1 || version > kStateVersion) throw CorruptState(fmt::format("the stored state has the unknown version {}", version));
  SourceState state;
  state.next_serial = take_state_integer(bytes, 8);
  if (state.next_serial == 0 || state.next_serial > UINT64_MAX >> kStateFlagBits) {
    throw CorruptState(fmt::format("the stored state has the invalid serial counter {}", state.next_serial));
  }
  std::set<FileId> seen;
  FileId previous;
  const std::uint64_t files = take_state_integer(bytes, 4);
  for (std::uint64_t count = (files & kHasCsvColumns) != 0 ? take_varint(bytes) : 0; count > 0; --count)
    state.csv_columns.push_back(take_state_integer(bytes, 8));
  if ((files & kHasCsvPlan) != 0) state.csv_plan = take_state_text(bytes);
  for (std::uint64_t count = (files & kHasContainers) != 0 ? take_varint(bytes) : 0; count > 0; --count) {
    const auto family = static_cast<std::uint32_t>(take_state_integer(bytes, 4));
    state.containers[family] = take_state_text(bytes);
  }
  for (std::uint64_t count = files & ~(kHasCsvColumns | kHasCsvPlan | kHasContainers); count > 0; --count) {
    const FilePosition& file =
        state.files.emplace_back(version == 1 ? take_version_1_position(bytes) : take_position(bytes, previous, version));
    if (file.serial == 0 || file.serial >= state.next_serial) {
      throw CorruptState(fmt::format("the stored state has file serial {}, outside the range 1 to {}", file.serial, state.next_serial - 1));
    }
    if (file.id.inode != 0 && !seen.insert(file.id).second) {
      throw CorruptState(fmt::format("the stored state lists device {}, inode {} twice", file.id.device, file.id.inode));
    }
    previous = file.id;
  }
  if (version > 1) state.watermarks = take_watermarks(bytes);
  if (!bytes.empty()) throw CorruptState(fmt::format("the stored state has {} unexpected bytes at its end", bytes.size()));
  return state;
}

}  // namespace sluice::file_source
