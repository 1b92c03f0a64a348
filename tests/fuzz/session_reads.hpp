// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdlib>

#include <sluice/listener/session.hpp>

namespace sluice::listeners {

// Returns the frames before the end or a protocol error. Aborts if they depend on how the stream is split into reads.
template <typename Format, typename... Arguments>
Frames frames_at_any_read_size(std::string_view stream, const Arguments&... arguments) {
  const auto read = [&](std::size_t size) {
    Format session(arguments...);
    Frames frames;
    try {
      for (std::size_t at = 0; at < stream.size(); at += size) session.feed(stream.substr(at, size), frames);
      session.finish(/*clean=*/true, frames);
    } catch (const ProtocolError&) {
      return frames;
    }
    return frames;
  };
  Frames frames = read(stream.size());
  if (frames != read(1 + stream.size() % 7)) std::abort();
  return frames;
}

}  // namespace sluice::listeners
