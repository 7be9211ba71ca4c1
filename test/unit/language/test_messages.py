"""A message is its English text, and keeps its ID and arguments until it is displayed."""

import copy
import errno
import json
import os
import pickle

import pytest

from sundog.errors import SundogError
from sundog.language import PSEUDO
from sundog.language.translation import translate
from sundog.message_codec import KEY, attach, restore
from sundog.messages import join, msg, msg_in, msg_plural, plain, strerror, text_of
from sundog.text import clean

FAILURE = msg("{node}: bad after {seconds:.1f} s: {why}", node="n1", seconds=1.25, why=msg("no disk"))
TRANSLATED = "n1: ƀáď áƒţéŕ 1.2 ś: ńó ďíśķ"


def send(document):
    return restore(json.loads(json.dumps(attach(document), allow_nan=False)))


def test_message_is_its_english_text():
    assert FAILURE == "n1: bad after 1.2 s: no disk" == json.loads(json.dumps(FAILURE))
    assert type(plain(FAILURE)) is str


def test_only_arguments_that_are_messages_are_translated():
    assert translate(FAILURE, PSEUDO) == TRANSLATED
    assert translate(msg("bad: {output}", output="{x} no disk"), PSEUDO) == "ƀáď: {x} no disk"
    assert translate("/data: write error", "ja") == "/data: write error"


@pytest.mark.parametrize(
    "carry",
    [
        str,
        clean,
        copy.deepcopy,
        lambda text: pickle.loads(pickle.dumps(text)),
        lambda text: str(SundogError(text)),
        lambda text: str(ValueError(text)),
        lambda text: send({"rows": [{"text": text}]})["rows"][0]["text"],
    ],
)
def test_id_is_kept(carry):
    assert translate(carry(FAILURE), PSEUDO) == TRANSLATED


def test_joined_texts_plurals_and_contexts_travel():
    text = "web " + join("; ", [msg_plural("a day", "{count} days", 2), msg_in("state", "up")]) + "."
    assert text == "web 2 days; up."
    assert translate(send({"text": text})["text"], PSEUDO) == "web 2 ďáýś; úṕ."


def test_template_that_is_filled_later_keeps_only_the_values_that_it_shows():
    assert msg("on {node}").format(node="n1", password="secret").arguments == {"node": "n1"}


def test_template_of_a_library_may_read_members_of_its_values():
    assert msg("Error: {e.strerror}").format(e=OSError(1, "refused")) == "Error: refused"
    assert msg("{name}: {values[0]}").format(name="port", values=[80]) == "port: 80"


def test_masked_secret_is_in_no_argument():
    text = clean(msg("bad: {reply}", reply="hunter2\nis wrong"), secrets=["hunter2"])
    assert translate(text, PSEUDO) == "ƀáď: *** is wrong"
    assert "hunter2" not in json.dumps(attach({"text": text}))


def test_infinite_argument_leaves_the_json_valid():
    assert send({"text": msg("for {seconds} s", seconds=float("inf"))}) == {"text": "for inf s"}


@pytest.mark.parametrize(
    "description",
    [
        {"id": "other text"},
        {"id": "{a.real}", "args": {"a": 1, "a.real": 1}},
        {"id": "{a:99999999999}", "args": {"a": 1}},
        {"id": "{b}", "args": {"a": 1}},
        {"id": 1},
        [1],
        None,
    ],
)
def test_wrong_description_leaves_the_text_plain(description):
    document = restore({"text": "1", KEY: [description]})
    assert document == {"text": "1"} and type(document["text"]) is str


def test_name_that_equals_a_message_stays_a_name():
    document = send({"group": "never", "tested": [msg("never")]})
    assert [translate(text, PSEUDO) for text in (document["group"], *document["tested"])] == ["never", "ńéṽéŕ"]


def test_equal_words_keep_their_own_contexts():
    document = send({"node": msg_in("node", "up"), "link": msg_in("link", "up"), "other": msg("up")})
    assert [text.context for text in document.values()] == ["node", "link", ""]


def test_message_can_be_added_to_a_document_that_is_passed_on():
    received = json.loads(json.dumps(attach({"text": FAILURE})))
    assert translate(send({**received, "note": msg("late")})["text"], PSEUDO) == TRANSLATED


def test_system_error_is_translated_by_its_errno_and_its_file_name_is_not():
    error = OSError(errno.ENOENT, os.strerror(errno.ENOENT), "/no disk")
    assert (strerror(error), text_of(error)) == (error.strerror, str(error))
    text = send({"text": msg("{error}", error=error)})["text"]
    assert translate(text, "ja") == "[Errno 2] ファイルまたはディレクトリが存在しません: '/no disk'"


@pytest.mark.parametrize("error", [OSError(errno.ENOENT, "bad handshake"), OSError("bad handshake")])
def test_error_text_of_a_library_is_not_taken_for_the_errno(error):
    assert translate(strerror(error), "ja") == "bad handshake"


@pytest.mark.parametrize(
    "author, shown",
    [
        ("console", "console"),
        ("adm1 as root", "adm1 áś root"),
        ("adm1 from 10.0.0.9 (console)", "adm1 ƒŕóḿ 10.0.0.9 (çóńśóĺé)"),
        ("adm1 from ::1 (token ci, adm2) by way of hq at ::2", "adm1 ƒŕóḿ ::1 (ţóķéń ci, adm2) ƀý ŵáý óƒ hq áţ ::2"),
    ],
)
def test_stored_author_is_translated_but_not_the_same_words_elsewhere(author, shown):
    assert translate(msg("{user}: {comment}", user=author, comment=author), PSEUDO) == f"{shown}: {author}"


def test_request_without_messages_still_asks_for_ids():
    assert attach({"op": "status", KEY: []}) == {"op": "status", KEY: []}
    assert attach({"op": "status"}) == {"op": "status"}
