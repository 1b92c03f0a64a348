// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/install/build_project.hpp"

#include <fcntl.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <system_error>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/base/cpu_count.hpp"
#include "runtime/base/files.hpp"
#include "runtime/plugin/child_process.hpp"
#include "runtime/plugin/inspection/plugin_file.hpp"

namespace sluice::app {

namespace fs = std::filesystem;

namespace {

constexpr std::uint64_t kToolOutputBytesMax = 256ULL << 20;

// Unlike plugin::start_child, this leaves the tool in the terminal's process group, so that Ctrl-C ends it too.
Result<void> run_build_tool(const ProjectBuild& build, std::vector<std::string> words) {
  const fs::path log = build.target / ".log";
  std::vector<char*> arguments(words.size() + 1);
  std::ranges::transform(words, arguments.begin(), [](std::string& word) { return word.data(); });
  posix_spawn_file_actions_t actions{};
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, log.c_str(), O_WRONLY | O_CREAT | O_TRUNC, 0600);
  posix_spawn_file_actions_adddup2(&actions, STDOUT_FILENO, STDERR_FILENO);
  pid_t child = 0;
  const int failed = ::posix_spawnp(&child, words[0].c_str(), &actions, nullptr, arguments.data(), environ);
  posix_spawn_file_actions_destroy(&actions);
  if (failed == ENOENT)
    return fail(Errc::kNotFound, fmt::format("{} needs {}, which was not found; install it", build.project.string(), words[0]));
  if (failed != 0) return fail(errno_error(failed, "starting " + words[0]));
  siginfo_t exit{};
  while (::waitid(P_PID, static_cast<id_t>(child), &exit, WEXITED) < 0 && errno == EINTR) {
  }
  const std::string output = files::read(log, kToolOutputBytesMax).value_or("");
  ::unlink(log.c_str());
  if (exit.si_code == CLD_EXITED && exit.si_status == 0) return {};
  (void)std::fwrite(output.data(), 1, output.size(), stderr);
  return fail(Errc::kInvalidArgument, fmt::format("cannot build {}: {} {}; fix the error above, and install again", build.project.string(),
                                                  words[0], plugin::how_it_ended(exit)));
}

std::string cmake_project_version(const fs::path& build_tree) {
  constexpr std::string_view kEntry = "\nCMAKE_PROJECT_VERSION:STATIC=";
  const std::string cache = files::read(build_tree / "CMakeCache.txt").value_or("");
  const std::size_t found = cache.find(kEntry);
  if (found == std::string::npos) return {};
  const std::size_t begin = found + kEntry.size();
  return cache.substr(begin, cache.find('\n', begin) - begin);
}

}  // namespace

// lib/cmake, or lib/<machine>/cmake as Debian has it.
bool has_cpp_sdk(const fs::path& prefix) {
  const auto has_package = [](const fs::path& directory) {
    std::error_code ignored;
    return fs::exists(directory / "cmake" / "sluice-sdk", ignored);
  };
  return has_package(prefix / "lib") || std::ranges::any_of(plugin::sorted_entries(prefix / "lib"), has_package);
}

Result<BuiltProject> build_cpp_project(const ProjectBuild& build) {
  if (!has_cpp_sdk(build.prefix)) {
    return fail(Errc::kNotFound, fmt::format("the C++ SDK is not installed in {0}; install the package sluice-sdk, or run "
                                             "`cmake --install BUILD --component sdk --prefix {0}`",
                                             build.prefix.string()));
  }
  const fs::path tree = build.target / "build";
  SLUICE_CHECK(run_build_tool(
      build, {"cmake", "-S", build.project.string(), "-B", tree.string(), "-DCMAKE_BUILD_TYPE=Release", "-DBUILD_TESTING=OFF",
              "-DCMAKE_PREFIX_PATH=" + build.prefix.string(), "-DSLUICE_PLUGIN_OUTPUT_DIRECTORY=" + build.target.string()}));
  const char* const jobs = std::getenv("CMAKE_BUILD_PARALLEL_LEVEL");  // NOLINT(concurrency-mt-unsafe): nothing sets variables
  SLUICE_CHECK(
      run_build_tool(build, {"cmake", "--build", tree.string(), "--parallel", jobs != nullptr ? jobs : std::to_string(usable_cpus())}));
  BuiltProject built;
  built.version = cmake_project_version(tree);
  // Deleted before the probe, which then finds a dependency on a library of the build tree.
  std::error_code ignored;
  fs::remove_all(tree, ignored);
  built.plugins = plugin::sorted_entries(build.target);
  std::erase_if(built.plugins, [](const fs::path& file) { return file.extension() != ".so"; });
  if (!built.plugins.empty()) return built;
  return fail(Errc::kInvalidArgument,
              fmt::format("{} builds no plugin; its CMakeLists.txt must call sluice_add_connector", build.project.string()));
}

Result<BuiltProject> build_python_project(const ProjectBuild& build) {
  const fs::path report_file = build.target / ".report";
  SLUICE_CHECK(run_build_tool(build, {build.python.empty() ? "python3" : build.python.string(), "-B", "-E",
                                      (build.prefix / "share/sluice/python/launcher.py").string(), "--build", build.project.string(),
                                      build.target.string(), report_file.string()}));
  SLUICE_TRY(const std::string text, files::read(report_file));
  ::unlink(report_file.c_str());
  boost::system::error_code ignored;
  const boost::json::value report = boost::json::parse(text, ignored);
  BuiltProject built;
  for (const auto& row : array_field(report, "plugins")) built.plugins.push_back(build.target / text_field(row, "file"));
  if (built.plugins.empty()) return fail(Errc::kInvalidArgument, text_field(report, "error"));
  for (const auto& row : array_field(report, "warnings")) built.warnings.push_back(text_field(row, "text"));
  if (value_field(report, "version").is_string()) built.version = text_field(report, "version");
  return built;
}

}  // namespace sluice::app
