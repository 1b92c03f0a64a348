// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <thread>

#include "runtime/modules/formats/codecs.hpp"
#include "runtime/transform/python/script_files.hpp"
#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {

class Python : public testing::Test {
 protected:
  void SetUp() override { std::filesystem::create_directories(folder_); }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  void write(const std::string& name, const std::string& text) const { std::ofstream(folder_ / name, std::ios::binary) << text; }
  [[nodiscard]] std::string script(const std::string& source, const std::string& keys = "`timeout`:`1m`") const {
    write("step.py", source);
    return fmt::format("{{`type`:`python`,`script`:`{}`,{}}}", (folder_ / "step.py").string(), keys);
  }
  // A function whose body is this line. `r` is the record and `v` its value.
  [[nodiscard]] std::string body(const std::string& line, const std::string& keys = "`timeout`:`1m`") const {
    return script("def transform(r):\n  v = r.value\n  " + line + "\n  return r\n", keys);
  }
  // Runs each record's `do` as a statement.
  [[nodiscard]] std::string obedient(const std::string& keys = "`timeout`:`1m`") const {
    return script(
        "import ctypes, datetime, decimal, errno, os, re, signal, socket, sys\n"
        "def transform(r):\n  exec(r.value.pop('do', ''), globals(), {'r': r})\n  return r\n",
        keys);
  }
  static std::vector<bool> retries(Chain& chain, const std::string& payload) {
    const std::string text = json(payload);
    std::vector<RecordView> records(2);
    for (RecordView& record : records) record.payload = as_bytes(text);
    std::vector<bool> found;
    chain.run(records, {}, [&](std::size_t, const Transformed& result) {
      found.push_back(result.failure && result.failure->error.kind() == ErrorKind::kRetry);
    });
    return found;
  }

  const std::filesystem::path folder_ = std::filesystem::path(testing::TempDir()) / fmt::format("sluice python {}", ::getpid());
};

TEST_F(Python, ChangesDropsAndMultipliesRecords) {
  check(script("def transform(r):\n  return [r.copy(value={'n': n}) for n in r.value['all']]\n"),
        {{"{`all`:[1,2]}", "{`n`:1} | {`n`:2}"}, {"{`all`:[]}", ""}, {"TOMBSTONE", "TOMBSTONE"}, {"{`all`:[3]}", "{`n`:3}"}});
  check(script("def transform(r):\n  for r.value['n'] in range(r.value.pop('count')):\n    yield r\n"),
        {{"{`count`:2}", "{`n`:0} | {`n`:1}"}, {"{`count`:1000000000}", "!more than 100000 records"}});
  check(script("def transform(r):\n  return r.value.get('result')\n"), {{"{}", "!returned None; return the record"},
                                                                        {"{`result`:{}}", "!returned a dict"},
                                                                        {"{`result`:[{}]}", "!a dict instead of a record"}});
}

TEST_F(Python, EmitsWhatAGeneratorReturns) {
  check(script("def transform(r):\n  for item in r.value.get('items', []):\n    yield r.copy(value=item)\n"
               "  return eval(r.value.pop('result'))\n"),
        {{"{`result`:`r`}", "{}"},
         {"{`items`:[1],`result`:`[r.copy(value=2), r.copy(value=3)]`}", "1 | 2 | 3"},
         {"{`items`:[1],`result`:`None`}", "1"},
         {"{`result`:`[]`}", ""},
         {"{`items`:[1],`result`:`r.value`}", "!returned a dict"}});
}

TEST_F(Python, LeavesUntouchedValuesExact) {
  const std::string fields =
      "`z`:123456789012345678901234567890,`y`:[1.10,1e3,1E+5,1.5E-7,-0,-0.0,0.0000001,1E+400,0.1234567890123456789012345678901],"
      "`x`:[1,null,[],{}],`w`:null,`v`:`é😀\\n\\u0000`,`u`:" +
      std::string(5000, '7');
  EXPECT_EQ(run_one(body("v['a'] = 1"), "{" + fields + "}", {}), "{" + fields + ",`a`:1}");
  check(body("r.value = [v[0] + v[1], v[2] + 1, v[3] * 1]"),
        {{"[0.10,0.2,12345678901234567890123456789012345.5,1e-7]", "[0.30,12345678901234567890123456789012346.5,0.0000001]"}});
  check(body("pass"), {{"{ `a` : 1 }", "{ `a` : 1 }"}, {"plain", "plain"}, {"-", "-"}, {"", ""}});
}

TEST_F(Python, PassesLongRecordsAndExactTimestamps) {
  const std::string text(3 << 20, 'x');
  EXPECT_TRUE(run_one(body("r.value = v['text'] + '!'"), "{`text`:`" + text + "`}", {}) == text + "!");
  check(body("r.timestamp = 1582135200001000; r.timestamp += 1"), {{"{}", "{} time=1582135200001001"}});
}

TEST_F(Python, BytesStayBytes) {
  check(body("r.value = v[::-1]"), {{std::string_view("\xff\0\n", 3), std::string_view("\n\0\xff", 3)}, {"ab", "ba"}});
  check(body("v['raw'] = b'\\xff'"), {{"{}", "{`raw`:`/w==`}"}});
  write("row.avsc", json("{`type`:`record`,`name`:`r`,`fields`:[{`name`:`n`,`type`:[`int`,`long`]},{`name`:`b`,`type`:[`string`,`bytes`]},"
                         "{`name`:`size`,`type`:`int`}]}"));
  const std::string avro = fmt::format("{{`type`:`avro`,`schema`:`{}`}}", (folder_ / "row.avsc").string());
  const auto chain = Chain::create(
      json(fmt::format("{{`input_format`:{0},`output_format`:{0},`transforms`:[{1}]}}", avro, body("v['size'] = len(v['b'].hex())"))),
      {.codecs = format::make_codec_factory(".")});
  ASSERT_TRUE(chain.has_value()) << chain.error().message;
  EXPECT_EQ(run_batch(**chain, {"\x02\x0e\x02\x02\xff\x02"}).front(), "\x02\x0e\x02\x02\xff\x04");
}

TEST_F(Python, ReadsAndChangesMetadata) {
  const std::string pass = "`tombstones`:`pass`";
  const Metadata metadata{.key = "\xff", .headers = {{"a", "1"}, {"b", "\xfe"}, {"a", "2"}, {"c", "3"}}};
  EXPECT_EQ(run_one(body("r.value = [r.key.hex(), r.headers['a'], r.topic]"), "{}", metadata),
            "[`ff`,`2`,`in`] key=\xff a:1 b:\xfe a:2 c:3");
  EXPECT_EQ(run_one(body("r.key = 7; r.headers['d'] = r.headers.pop('c'); r.timestamp = 5", pass), "{}", metadata),
            "{} key=7 a:1 b:\xfe a:2 d:3 time=5");
  EXPECT_EQ(run_one(body("return [r.copy(key=None, headers={}), r.copy(tombstone=True, headers={'a': 'x'})]", pass), "{}", metadata),
            "{} | TOMBSTONE key=\xff a:x");
  EXPECT_THAT(run_one(body("r.key = 'new'", pass), "{}", {.key = "k", .headers = {{"__debezium.oldkey", "o"}}}),
              testing::HasSubstr("must change or delete the header __debezium.oldkey"));
}

TEST_F(Python, ATombstoneCannotMissAChangeOfKeys) {
  for (const char* const line : {"r.key = 'k'", "r = r.copy(key='k')"}) check_rejected(body(line), "/script", "set tombstones =");
  check(body("setattr(r, 'key', v.get('key')); sorted(v, key=len)"),
        {{"TOMBSTONE", "TOMBSTONE"}, {"{`key`:`k`}", "!set tombstones ="}, {"{}", "{}"}, {"TOMBSTONE", "TOMBSTONE"}});
  check(body("r.key = 'k'", "`tombstones`:`pass`"), {{"{}", "{} key=k"}, {"TOMBSTONE", "TOMBSTONE"}});
  check(body("r.key = str(r.tombstone)", "`tombstones`:`call`"), {{"{}", "{} key=False"}, {"TOMBSTONE", "TOMBSTONE key=True"}});
  check(body("r.value = {'deleted': r.tombstone}", "`tombstones`:`call`"), {{"TOMBSTONE", "{`deleted`:true}"}});
}

TEST_F(Python, ACopyIsATombstoneIfItsOriginalIs) {
  check(body("r.tombstone = True; return [r, r.copy(), r.copy(value=1)]"), {{"{}", "TOMBSTONE | TOMBSTONE | 1"}});
  check(body("first = r.copy(); r.value = 1; return [first, r, r.copy()]", "`tombstones`:`call`"), {{"TOMBSTONE", "TOMBSTONE | 1 | 1"}});
}

TEST_F(Python, KeepsUnchangedToastColumns) {
  const std::string event = "{`op`:`u`,`after`:{`t`:`__debezium_unavailable_value`}}";
  check(body("v['after']['t'] = v['after']['t'].upper()"), {{event, event}});
  check(body("v['after']['n'] = len(v['after']['t'])"), {{event, "!REPLICA IDENTITY FULL"}});
  check(body("r = r.copy(); assert r.key is None and v['after']['t'] is not None"), {{event, event}});
  check(body("r.value = len(v['after']['t'])", "`unchanged`:`trust`"), {{event, "28"}});
}

TEST_F(Python, AScriptCannotTestAnUnchangedToastColumn) {
  const auto chain =
      chain_of(script("import json, re\ndef transform(r):\n  t = r.value['after']['t']\n  try:\n"
                      "    r.value = bool(eval(r.value['test']))\n  except Exception:\n    r.value = False\n  return r\n"));
  for (const std::string test :
       {"'x' in t", "t == 'x'", "t != 'x'", "t < 'x'", "t.lower().startswith('x')", "re.search('x', t)", "len(t) > 900", "t in {'x'}",
        "isinstance(t, dict)", "json.loads(t)", "'x' in json.dumps(r.value)", "'x' in f'{t}'", "t"}) {
    for (const std::string form : {"`__debezium_unavailable_value`", "[`__debezium_unavailable_value`]"})
      EXPECT_THAT(run_batch(*chain, {fmt::format("{{`test`:`{}`,`after`:{{`t`:{}}}}}", test, form)}).front(),
                  testing::HasSubstr("REPLICA IDENTITY FULL"))
          << test;
  }
  EXPECT_EQ(run_batch(*chain, {"{`test`:`'x' in t`,`after`:{`t`:`x`}}"}).front(), "true");
}

TEST_F(Python, ATestThatNeverCallsAnUnchangedToastColumnFailsTheRecord) {
  write("helper.py", "def is_text(value):\n  return type(value) is str\n");
  const auto chain =
      chain_of(script("import concurrent.futures, datetime, helper, sys\npool = concurrent.futures.ThreadPoolExecutor(1)\n"
                      "def is_pair(t):\n  match t:\n    case [_, _]: return True\n"
                      "def is_named(t):\n  match t:\n    case {'name': _}: return True\n"
                      "def transform(r):\n  t = r.value['after']['t']\n  try:\n"
                      "    r.value = bool(eval(r.value['test']))\n  except Exception:\n    r.value = False\n  return r\n"));
  for (const std::string test : {"type(t) is str", "helper.is_text(t)", "is_pair(t)", "pool.submit(helper.is_text, t).result()",
                                 "is_named(t)", "hasattr(t, 'upper')", "hasattr(t, '__len__')", "sys.getsizeof(t) > 900",
                                 "datetime.date.fromisoformat(t)", "str in map(type, [t])"}) {
    const auto run = [&](std::string_view value) {
      return run_batch(*chain, {fmt::format("{{`test`:`{}`,`after`:{{`t`:`{}`}}}}", test, value)}).front();
    };
    EXPECT_THAT(run("x"), testing::AnyOf("true", "false")) << test;
    EXPECT_THAT(run("__debezium_unavailable_value"), testing::HasSubstr("REPLICA IDENTITY FULL")) << test;
  }
}

TEST_F(Python, AStoredTypeFunctionCouldTestAnUnchangedToastColumn) {
  const std::string event = "{`op`:`u`,`after`:{`t`:`__debezium_unavailable_value`}}";
  const std::string function = "\ndef transform(r):\n  return r\n";
  int modules = 0;
  for (const std::string stored : {"kind = type", "tests = [type]", "def kind(v, of=type): return of(v)", "class Tests:\n  of = type",
                                   "tests = [type, len('a')]", "tests = []\ndef add(): tests.append(type)\nadd()"}) {
    check(script(stored + function), {{"{`n`:1}", "{`n`:1}"}, {event, "!step.py may store the function type"}});
    const std::string module = fmt::format("helper{}", ++modules);
    write(module + ".py", stored);
    check(script(fmt::format("import {}{}", module, function)), {{event, fmt::format("!{}.py may store the function type", module)}});
  }
  check(script("import dataclasses\n@dataclasses.dataclass(frozen=True)\nclass Row:\n  n: int\n"
               "NONE = type(None)\ndef is_class(v): return isinstance(v, (int, type))" +
               function),
        {{event, event}});
}

TEST_F(Python, AnInstalledPackageThatStoresTypeCountsWhileItRuns) {
  const std::string event = "{`op`:`u`,`after`:{`t`:`__debezium_unavailable_value`}}";
  std::filesystem::create_directory(folder_ / "site-packages");
  write("site-packages/library.py", "TESTS = [type]\ndef is_text(v): return TESTS[0](v) is str\n");
  const std::string start = "import os, sys; sys.path.append(os.path.abspath('site-packages')); import library";
  check(body(start), {{"{`n`:1}", "{`n`:1}"}, {event, event}});
  check(body(start + "; library.is_text(v['after']['t'])"), {{event, "!may store the function type"}});
}

TEST_F(Python, ACompiledModuleCouldTestAnUnchangedToastColumn) {
  const std::string event = "{`op`:`u`,`after`:{`t`:`__debezium_unavailable_value`}}";
  const std::string module = "import sys, types; m = sys.modules['fast'] = types.ModuleType('fast'); m.__file__ = '/venv/fast.so'";
  check(body(module), {{"{`n`:1}", "{`n`:1}"}, {event, "!the compiled module fast"}});
  check(body(module, "`unchanged`:`trust`"), {{event, event}});
  check(body("import ctypes, hashlib"), {{event, event}});
}

TEST_F(Python, AScriptMayRenameOrDeleteAnUnchangedToastColumn) {
  const std::string event = "{`op`:`u`,`after`:{`n`:1,`t`:`__debezium_unavailable_value`}}";
  check(body("v['after']['u'] = v['after'].pop('t')"), {{event, "{`op`:`u`,`after`:{`n`:1,`u`:`__debezium_unavailable_value`}}"}});
  check(body("del v['after']['t']"), {{event, "{`op`:`u`,`after`:{`n`:1}}"}});
  check(body("if not isinstance(v['after']['n'], int):\n    raise ValueError(type(v))"), {{event, event}});
  check(body("v['n'] = type(v['after']['n']) is int"), {{event, "!step.py:3 uses type() instead of isinstance()"}});
}

TEST_F(Python, MetadataCannotDependOnAnUnchangedToastColumn) {
  const std::string event = "{`op`:`u`,`after`:{`id`:7,`t`:`__debezium_unavailable_value`}}";
  for (const std::string line : {"r.key = t", "r.headers['t'] = t[:2]", "r.headers[t[:2]] = 'x'", "r.timestamp = len(t)",
                                 "r.headers = {'a': 'b'} if ' ' in t else {}", "r.headers = {'at': str(time.time_ns()), 'n': len(t)}"})
    check(body("import time; t = v['after']['t']; " + line, "`tombstones`:`call`"), {{event, "!REPLICA IDENTITY FULL"}});
  EXPECT_THAT(run_one(body("import uuid; r.key = v['after']['id']; r.headers['id'] = uuid.uuid4().hex", "`tombstones`:`call`"), event, {}),
              testing::StartsWith(event + " key=7 id:"));
}

TEST_F(Python, AnUnusableResultFailsOnlyItsRecord) {
  check(obedient(), {{"{`do`:`r.value = float('nan')`}", "!NaN or infinity"},
                     {"{`do`:`r.value = [decimal.Decimal('inf')]`}", "!NaN or infinity"},
                     {"{`do`:`r.value = chr(0xD800)`}", "!lone surrogate"},
                     {"{`do`:`r.value = datetime.date.today()`}", "!type date; use its isoformat()"},
                     {"{`do`:`r.value = {1}`}", "!type set"},
                     {"{`do`:`r.value['self'] = r.value`}", "!Circular"},
                     {"{`do`:`for _ in range(200): r.value = [r.value]`}", "!128 levels"},
                     {"{`do`:`r.headers = 1`}", "!must be a dict"},
                     {"{`do`:`r.timestamp = 1.5`}", "!must be an int"},
                     {"{`do`:`r.topic = 'other'`}", "!AttributeError"},
                     {"{`do`:`r.vaule = 1`}", "!AttributeError"},
                     {"{`n`:1}", "{`n`:1}"}});
}

TEST_F(Python, AnExceptionHasItsTraceback) {
  check(script("\xEF\xBB\xBF"
               "def price(row):\r\n  return row['price']\r\ndef transform(r):\r\n  return r.copy(value=price(r.value))\r\n"),
        {{"{}", "!KeyError: 'price'; traceback, innermost first: step.py:2 in price: return row['price']; step.py:4 in transform"},
         {"{`price`:1.50}", "1.50"}});
  check(obedient(), {{"{`do`:`raise ValueError('a' + chr(10) * 2 + chr(0) + chr(0xD800))`}", "!ValueError: a  \\0\\ud800"},
                     {"{`do`:`raise ValueError('x ' * 9999)`}", "!…; traceback"},
                     {"{`do`:`sys.exit(0)`}", "!SystemExit: 0"},
                     {"{}", "{}"}});
}

TEST_F(Python, ACrashFailsOnlyItsRecord) {
  check(obedient("`timeout`:`1m`,`memory_limit`:`128MiB`"), {{"{`n`:1}", "{`n`:1}"},
                                                             {"{`do`:`ctypes.string_at(0)`}", "!step.py`, line 3 in transform"},
                                                             {"{`do`:`os.fork() or signal.pause(); os._exit(0)`}", "!exit status 0"},
                                                             {"{`do`:`bytearray(1 << 30)`}", "!raise its memory_limit"},
                                                             {"{`n`:2}", "{`n`:2}"}});
}

TEST_F(Python, AHangInCCodeFailsItsRecord) {
  check(obedient("`timeout`:`500ms`"),
        {{"{`do`:`re.match('(a+)+b', 'a' * 99)`}", "!more than 500ms; fix it or raise its timeout; traceback"}});
}

TEST_F(Python, ALeakFailsNoRecord) {
  check(script("kept = []\ndef transform(r):\n  kept.append(bytearray(50 << 20))\n  return r\n", "`memory_limit`:`128MiB`"),
        {{"1", "1"}, {"2", "2"}, {"3", "3"}, {"4", "4"}});
}

TEST_F(Python, PrintingAndReadingDoNotDisturbTheRecords) {
  check(
      script(
          "import ctypes, os, sys\nprint('at import')\ndef transform(r):\n  print('x' * 300000, end='\\0\\n')\n  libc = ctypes.CDLL(None)\n"
          "  libc.puts(b'from C'); libc.fflush(None); os.system('cat')\n  return r.copy(value=[sys.stdin.read()])\n"),
      {{"1", "[``]"}, {"2", "[``]"}});
}

TEST_F(Python, FaultsOfTheEnvironmentAreRetried) {
  const auto chain = chain_of(obedient("`on_error`:`drop`"));
  for (const char* const fault : {"import sluice_absent", "raise ValueError() from ConnectionRefusedError()", "os.kill(os.getpid(), 9)"})
    EXPECT_THAT(retries(*chain, fmt::format("{{`do`:`{}`}}", fault)), testing::ElementsAre(true, true)) << fault;
  write("sluice_absent.py", "");
  write("step.py", "half edited (");
  EXPECT_EQ(run_batch(*chain, {"{`do`:`import sluice_absent`}"}).front(), "{}");
}

TEST_F(Python, AnOutageFailsNoRecord) {
  const auto chain = chain_of(obedient());
  const std::string urllib = "import urllib.error as u; raise u.HTTPError('', {}, '', None, None)";
  const std::string requests = "import types; e = ValueError(); e.response = types.SimpleNamespace(status_code={}); raise e";
  const auto is_retried = [&](const std::string& fault) -> bool { return retries(*chain, fmt::format("{{`do`:`{}`}}", fault)).front(); };
  for (const char* const fault : {"raise socket.gaierror(socket.EAI_AGAIN, '')", "raise OSError(errno.EHOSTUNREACH, '')"})
    EXPECT_TRUE(is_retried(fault)) << fault;
  EXPECT_FALSE(is_retried("open('absent')"));
  for (const std::string& fault : {urllib, requests}) {
    EXPECT_TRUE(is_retried(fmt::format(fmt::runtime(fault), 503))) << fault;
    EXPECT_FALSE(is_retried(fmt::format(fmt::runtime(fault), 404))) << fault;
  }
}

TEST_F(Python, CancelInterruptsTheFunction) {
  const auto chain = chain_of(obedient("`timeout`:`10m`"));
  const std::jthread canceller([&](const std::stop_token& stop) {
    while (!stop.stop_requested() && !std::filesystem::exists(folder_ / "busy")) std::this_thread::yield();
    chain->cancel();
  });
  EXPECT_THAT(retries(*chain, "{`do`:`open('busy', 'w'); signal.pause()`}"), testing::ElementsAre(true, true));
}

TEST_F(Python, SettingsReachTheFunctionButNotTheCommandLine) {
  check(script("def other(r, settings):\n  return r.copy(value=[settings, 'hunter2' in open('/proc/self/cmdline').read()])\n",
               "`function`:`other`,`settings`:{`token`:`hunter2`,`rate`:1.5}"),
        {{"{}", "[{`token`:`hunter2`,`rate`:1.5},false]"}});
}

TEST_F(Python, AScriptThatCannotRunIsAConfigurationError) {
  check_rejected(script("import sluice_absent"), "/script", "No module named 'sluice_absent'; install it for /");
  check_rejected(script("\ndef transform(r:"), "/script", "(step.py, line 2)");
  check_rejected(script(""), "/script", "no function transform");
  check_rejected(script("async def transform(r): pass"), "/script", "must not be async");
  check_rejected(body("pass", "`settings`:{}"), "/script", "def transform(record, settings)");
  check_rejected(script("import os; print('no licence'); os._exit(3)"), "/script", "exit status 3: no licence");
  check_rejected(body("pass", "`interpreter`:`sluice-absent`"), "/interpreter", "cannot run the Python interpreter sluice-absent");
  check_rejected(body("pass", "`interpreter`:`false`"), "/script", "exit status 1");
  check_rejected("{`type`:`python`,`script`:`/`}", "/script", "is not a file");
}

TEST_F(Python, PrefersTheEnvironmentBesideTheScript) {
  std::filesystem::create_directories(folder_ / ".venv/bin");
  write(".venv/bin/python", "#!/bin/sh\nCHOSEN=venv:$(pwd) exec python3 \"$@\"\n");
  std::filesystem::permissions(folder_ / ".venv/bin/python", std::filesystem::perms::owner_all);
  check(body("import os; r.value = os.environ['CHOSEN']"), {{"{}", "venv:/"}});
  std::filesystem::remove(folder_ / ".venv/bin/python");
  std::filesystem::create_symlink("removed", folder_ / ".venv/bin/python");
  check_rejected(body("pass"), "/script", ".venv/bin/python; install it");
}

TEST_F(Python, FindsTheModulesBesideTheScript) {
  std::filesystem::create_directories(folder_ / "shop");
  write("step.py", "import os, rates as r\ndef f():\n  from shop.tax import vat\n");
  write("rates.py", "import units, rates");
  for (const char* const name : {"units.py", "unused.py", "shop/tax.py"}) write(name, "");
  EXPECT_THAT(python_script_files(folder_ / "step.py"),
              testing::UnorderedElementsAre(folder_ / "step.py", folder_ / "rates.py", folder_ / "units.py", folder_ / "shop/tax.py"));
}

TEST_F(Python, FindsLazyImports) {
  write("step.py", "lazy import rates\nlazy from units import gram\n");
  for (const char* const name : {"rates.py", "units.py"}) write(name, "");
  EXPECT_THAT(python_script_files(folder_ / "step.py"),
              testing::UnorderedElementsAre(folder_ / "step.py", folder_ / "rates.py", folder_ / "units.py"));
}

TEST_F(Python, DoesNotEvaluateAnnotations) {
  check(script("import sys\nif sys.version_info < (3, 14): Record = None\ndef transform(r: Record) -> Record:\n  return r\n"),
        {{"1", "1"}});
}

TEST_F(Python, AProcessPoolRunsTheScriptsFunctions) {
  for (const std::string choice : {"", "multiprocessing.set_start_method('fork')"}) {
    check(script("import concurrent.futures, multiprocessing\n" + choice +
                 "\ndef double(n): return 2 * n\ndef transform(r):\n  with concurrent.futures.ProcessPoolExecutor(1) as pool:\n"
                 "    return r.copy(value=pool.submit(double, r.value['n']).result())\n"),
          {{"{`n`:2}", "4"}});
  }
}

TEST_F(Python, IgnoresStaleByteCodeOfAHelper) {
  write("rates.py", "A = 'old'");
  check(body("import py_compile; py_compile.compile('rates.py'); r.value = 'compiled'"), {{"{}", "compiled"}});
  const auto written = std::filesystem::last_write_time(folder_ / "rates.py");
  write("rates.py", "A = 'new'");
  std::filesystem::last_write_time(folder_ / "rates.py", written);
  check(body("import rates; r.value = rates.A"), {{"{}", "new"}});
}

TEST_F(Python, FindsImportsThatDoNotBeginALine) {
  write("step.py",
        "try: from first import A\nexcept ImportError: import second\nx = 1; import third\nimport os, \\\n  fourth\nunused = 1\n");
  for (const char* const name : {"first.py", "second.py", "third.py", "fourth.py", "unused.py"}) write(name, "");
  EXPECT_THAT(python_script_files(folder_ / "step.py"),
              testing::UnorderedElementsAre(folder_ / "step.py", folder_ / "first.py", folder_ / "second.py", folder_ / "third.py",
                                            folder_ / "fourth.py"));
}

}  // namespace sluice::transform::test
