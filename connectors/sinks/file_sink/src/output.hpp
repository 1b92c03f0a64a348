// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

#include <sluice/context.hpp>

#include "active_file.hpp"
#include "connectors/lib/offsets/partition_list.hpp"
#include "position.hpp"
#include "posix_file.hpp"

namespace sluice::file_sink {

struct OutputOptions {
  std::string path;
  std::uint64_t rotate_bytes = 0;       // 0 = never
  std::int64_t rotate_interval_us = 0;  // 0 = never
  std::string header = {};              // written before the first line of each file
};

// What lies on the disk is not what the position file says, or is not ours; nothing was changed.
struct OutputMismatch : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// The output file and its position file.
//
// Bytes are taken into memory and reach the file in flush(), which writes them behind the durable length, syncs, and then replaces the
// position file {durable length, next offsets}. Whatever fails in between, the bytes stay in memory and the next flush writes them again at
// the same place: nothing accepted is lost in this process, and nothing beyond the recorded length counts for the next one, which cuts it
// off.
//
// Rotation: the position file first says "active file empty, inode X is to be renamed", then X is renamed, then the new file is made. A
// crash at any point is finished by the next start. Throws std::system_error, OutputMismatch. Owned by the sink, used by one thread at a
// time.
class Output {
 public:
  // Takes up what is there, or makes both files anew for that cluster.
  Output(OutputOptions options, const std::string& cluster, const Context& context);
  // Makes the next Output of `path` append from the daemon's offsets. Throws while one is open.
  static void forget_offsets(const std::string& path, const offsets::PartitionList& partitions);

  // Positions as they will be with the next flush; the caller changes the partitions in it.
  [[nodiscard]] Position& position() { return position_; }
  // Accepted and not durable yet; the caller appends whole lines.
  [[nodiscard]] std::string& pending() { return pending_; }

  void flush(std::int64_t now_us);
  // Flushes, and continues with these CSV columns. A file that has other ones is rotated.
  void set_columns(std::vector<std::string> columns, std::string header, std::int64_t now_us);

  [[nodiscard]] std::string rotated_path(std::uint64_t sequence) const;
  [[nodiscard]] std::string position_path() const { return options_.path + ".position"; }

 private:
  void load(const std::string& text, const std::string& cluster);
  void create(const std::string& cluster);
  void store() { replace_file(position_path(), encode_position(position_)); }
  [[nodiscard]] bool rotation_due(std::int64_t now_us) const;
  void begin_rotation();
  void finish_rotation();
  void rotate_if_header_changed();
  void rotate_for_header();
  void open_active();
  // Returns the number of bytes appended.
  std::size_t append_pending();
  // Continues in the new or emptied file after another program has rotated the output.
  void follow_external_rotation();
  void wait_for_other_writer() const;
  void restart_empty();
  [[noreturn]] void throw_wrong_size(std::uint64_t size) const;

  OutputOptions options_;
  const Context& context_;
  Position position_;
  Position stored_;
  std::optional<ActiveFile> file_;
  bool has_unrecorded_bytes_ = false;  // an unfinished flush may have written beyond position_.length
  std::string pending_;
};

}  // namespace sluice::file_sink
