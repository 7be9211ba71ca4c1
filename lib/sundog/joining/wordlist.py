"""The 2048 words of invitation codes, 11 bits each. The words and their order are part of the join protocol.

They are Sundog's own choice of common English words. The first four letters identify a word, and few words differ in
only one letter.
"""

_TEXT = """
about above absent absorb accord acid acorn acoustic acre act actor actual acute address adjust admit adopt adult
advance advice affair afford afraid agent agile ago agree ahead aim air airport alarm album alcove alert algae alien
alike all alley allow almond alone alpha alpine already also alter always amaze amber ambush amend amount amuse anchor
ancient anger animal ankle annex annual another answer antenna antique anvil any apart apology appeal apple approve
april apron aqua arcade arch arctic area argue arise armada armor army around arrange arrest arrive arrow artist ascent
aside ask aspen asphalt assist assume asthma astro athlete atlas atom attach attend attic auburn auction audio august
aunt author auto autumn average awake award away awful awkward axis axle azure baby bachelor badge badly bag bagel
baggage balance balcony bamboo banana banjo bank banner banquet barber bargain barley barrel basalt base basic basket
bassoon bath baton bazaar beam beauty beaver because become bedroom beehive beetle before begin behave behind beige
below bench bend benefit beside between beware beyond bicycle biology bird birth biscuit bishop bison black blanket
blast blaze bless blimp blink blond bloom blossom blouse blunt blur board body bolt bonfire bonus boost boss botany
bottle boulder bouquet bowl box bracket brass brave breeze brick bridge brief bright bring broad broccoli broken bronze
brook brother brush bubble bucket budget buffet bulb bulk bumper bundle bungalow bunker burden bureau burger burn burst
bus busy butcher butter buyer buzz cabbage cabin cable cactus cadet calcium calendar calf camel camp canal cancel
candle canoe canvas canyon cape capital captain caravan carbon cargo carpet carry cart casino casual catalog category
caught caution cedar ceiling celery cell cement census ceramic chalk chamber chance chapter charge chase chat cheap
check chef cherry chess chicken child chimney chin choice choose chord chrome chunk church cider cigar cinema cinnamon
circle citizen citrus city civil claim clarinet clash clay clean clerk client cliff climb cling clip clock close cloth
cloud clover clown club clump cluster coach coal cobalt cobra cocoa code cold collar color column comb comet comfort
comic common company concert condor confirm connect consul cook copper copy correct cost cotton cougar count couple
courage cousin cow coyote cozy crab crack cradle craft crane crater crayon cream credit creek crest crew cricket crisp
critic crocus crop cross crowd cruise crumb crunch crystal cube cuckoo cucumber cup cupboard cupola curb curious curl
current curtain curve cushion custom cycle cylinder cymbal cypress dad daily daisy damage dance dark dash data daughter
dazzle debate debris debut december decide declare decorate deep define degree delay delegate deliver delta demand
denim dentist deny depart depend deposit deputy derby derive desert design desk despite detect develop device devote
dew diagram dial diamond diary diesel differ dig digital dignity dinosaur diploma direct dirt disagree discover display
distance ditch dive divide dizzy doctor document dolphin domain domino donate donkey donor dose double dozen dragon
drama draw dream dress drift drill drink drizzle drop drum dry duck due duet durable during duty dwarf dwell dynamic
eager eagle early earn earth easy eat echo eclipse ecology edge edit educate effort egg either elastic elbow elder
elect elegant element elephant eleven elite elk elm else embark emblem embrace emotion emperor employ empty emu enamel
enclose end endless enemy energy engine enjoy enlist enough enrich ensure enter entire entry envelope envoy epic
episode equal equip era erase erosion errand error escape essay estate eternal ethics europe event ever evident evolve
exact example excite excuse exercise exhaust exhibit exile exist exotic expand explain export express extend extra eye
eyebrow fabric factory fade faint faith falcon fall false family famous fancy fantasy fashion fast fatigue faucet favor
february federal felt fence fern ferry festival fetch few fiber fiction field fierce fifteen figure filter final finch
find finish firm first fish fit flag flame flannel flash flax fleet flexible flight flint flip float flock floor
florist flow fluid flute fly foam focus foil folk follow foot force forest forget fort forum forward fossil foster
found fox fraction fragile frame freckle free freight fresh friend fringe frog front frost frown frozen fruit fuel fun
fungus funny furnace fury future gadget gain galaxy gallop gamble gap garage garden garlic garment gas gauge gaze geese
general genius gentle genuine geology gesture geyser giant gift ginger giraffe girl give glacier glad glance glass
glimpse globe glory glue gnome goat goblet goggle gondola good goose gopher gorge gorilla gospel gossip govern gown
grand grape gravity gray green grid grill grip grocery groom group grow guard guess guide guild guitar gulf gum guppy
guru gym gypsum habit hail halo hamlet hammer hamster hand happy harbor harmony harness harp harvest hawk hay hazard
hazel heart heavy heel height helium hello helmet help herald hero herring hesitate hexagon hidden high hike hill hint
hippo hire history hobby hold holiday holly honey hook hope horizon horn horse hospital host hotel hover hub huge human
humor hundred hungry hunter hurdle hurry husband husky hybrid hydrant hyena ice iceberg icicle icon idea identify igloo
ignore iguana image imitate immense impact import improve impulse inch include income index indigo indoor industry
inform inherit initial ink inmate inn inner input inquiry insect inside inspire intact interest into invest invite
involve iris iron island isolate issue item ivory ivy jacket jade jaguar jam january jasmine javelin jazz jealous jeans
jeep jelly jersey jet jewel jigsaw job jockey jogger join joke journey judge judo juice jumbo jump june jungle junior
jury just kangaroo karate kayak keen kernel keyboard kick kidney kilogram kimono king kiosk kitchen kite kiwi knee
knife knock know koala label labor ladder ladle lady lagoon lamb land language lantern lapel laptop large larva laser
latch late latin laugh laundry laurel lava lavender law layer lazy lead league learn leave lecture left leg legend
legume leisure lemon length lens lentil leopard lesson letter level liberty library license lid lilac lily lime limit
linen lion liquid list liter little llama loaf loan lobby lobster locust lodge lofty log logic lonely loop loose lord
lotion lotus lounge love loyal lucky luggage lullaby lunar lunch lung lush luxury lynx lyric machine magic magma magnet
mahogany major make mallet mammal manage mandolin mango mansion mantle manual maple marathon marble margin marina
market maroon marsh mascot mason mass matador material matrix matter mature maximum mayor meadow mean measure mechanic
medium melon melt member memory mention menu mercy merge merit mermaid mesa mesh message metal meteor method metro mice
midnight might migrate milk mimic mineral minimum minor mint minute miracle mirror mischief mitten mixture mobile model
modify module moist molar molecule moment monarch monday money monitor monsoon month moon moral more morning mortar
mosaic mosquito motor mountain mouse movie much mud mule multiply muscle museum mushroom music must mutual myself
mystery myth name napkin nation natural navy nebula neck nectar needle negative neighbor neon nephew neptune nerve
network neutral never next nickel niece nimble nine noble nobody nod noise nomad noodle normal north notable note
nothing notice nougat noun nourish novel nozzle nuclear number nurse nut nutmeg nylon oak oasis object oblige oboe
observe obtain obvious occasion occur ocean octagon october odd odor offer office often olive olympic omega omelet omit
once onion online only onward onyx opal opera opinion opossum oppose optic oracle orbit orchid order ordinary ore
oregano organ orient origin oriole ornament orphan osprey ostrich other ought ounce outdoor outer outfit outlet output
outside oval oven owl owner oxide oxygen oyster ozone pacific page pagoda pajama palace palm pamphlet pancake panda
panel pants papaya paper paprika parade parcel pardon parent park parrot parsley pass pasta path patient pattern pause
pavement pavilion pawn peak peanut pebble pecan pedal pelican pen penalty pencil penguin penny people pepper perfect
perhaps period permit person petrol petunia phantom pheasant phone photo phrase physics piano pick picnic picture pier
pigeon pilgrim pilot pioneer pipe pirate pitch pivot pixel pizza planet plaster plate play plaza please pledge plenty
plow plum plural plus plywood pocket podium poem poet point police pollen polo pond pony popcorn poplar poppy porridge
position possible potato pottery pouch power practice praise predict prepare pretty prevent price primary print prism
private prize problem process produce program promise proof proper protect proud provide prune public puddle puffin
pull pulp pulse puma punch pupil puppet purchase purple push puzzle pyramid python quail quake quality quantum quartz
queen query quest quick quiet quill quince quite quiver quiz quota rabbit raccoon race radar radio raft rail rally ramp
ranch random range rapid raptor rare rather ratio rattle raven ravine razor reach rear rebuild recall receive recipe
record recycle reduce reef refer reflect reform refuse regatta region regret regular rehearse reindeer reject relax
relief rely remain remember remind remote renew rent repair repeat reply reptile republic request rescue resemble
resist resort respect result retail retire retreat return reunion reveal review reward rhubarb rhythm ribbon rich
riddle ride rigid rinse ripple risk ritual rival river roast robe robin robot robust rock rodeo romance roof rookie
rooster rotate rotor rough royal rubber ruby rudder rug ruin rule rumble runway rural rustic rye sack saddle safari
safe saffron salad salmon salt salute sapling sapphire sardine satchel satin saturn sauce sauna sausage savanna save
scale scarf scatter scheme school science scissors scoop score scout scrap screen script scroll scrub sculptor seal
search season second secret section security seek segment self seller semester senate senior sense sentence separate
sequel serene series sermon serpent serve session settle seven shadow shaft shampoo shape shed sheep shelf sheriff
shield shine ship shirt shiver shock shoe shovel shrimp shrub shuffle shut sibling sierra sieve sign silence silo
silver similar simple since siren sister six size skate sketch ski skirt skull skunk slab sled sleep slender slide
slipper slogan slope slot small smart smile smoke smooth snack snail snake snap sneeze snore snow snug soccer social
soda soft soil soldier solid solve some sonar song sonnet soprano sorbet sorrow sound soup source south spade spaniel
spare speak special speed spell spend sphere spice spider spike spin spiral splash split sponge spoon sport spray
spread spring sprout spruce spy squad squid stable stadium staff stage stand stay steam stereo stew stick still sting
stir stool stop stove straw strike strong study stuff stump style subject submit subway success such sudden sugar
suggest suit sultan summer sundial sunset super sure surface surprise surround survey sushi sustain swallow swamp swan
sweater swift swim swing switch sword symbol symptom syrup system tackle tactic tadpole talent talon tango tar target
tariff tartan task taste taxi teach teeth telegram tell tempo tenant tender tennis tepid term terrace text thank thaw
theater theme then theory thick thimble thing third this thorn thought three thrive thrush thumb thunder thursday thyme
tiara ticket tidy tiger timber time timid tiny tip tired title toast today toddler toffee together token tomato
tomorrow tone tongue tonight tooth topaz topic torch tornado tortoise toss total tough tour toward towel town toy trade
traffic train transfer trap travel treat trek tremble trend trial tribe trigger trim trio trolley trombone trophy
trouble truck true truffle trumpet trunk trust truth tube tuesday tug tulip tuna tundra tunnel turkey turn turtle tutor
tuxedo twelve twenty twice twig twilight twist type typical ugly ukulele ultra umbrella umpire unable uncle under
unfair unfold unhappy uniform union unique unit universe unknown unless unlock until unusual unveil update upgrade
uphold upland upper upright upset upstairs urban urge usage use useful usher usual utensil utility utmost vacant vacuum
vague valid valve vampire van vanish vapor various vase vault vector vehicle veil velcro velvet vendor venture venue
verb verdict verify verse very vessel vest veteran viable vibrant victory video view vigor village vine vintage vinyl
viola virtue visa visit visor vital vivid vocal voice void volcano volley volume vote voucher vowel voyage vulture
wafer waffle wage wagon waist walk walnut walrus waltz want warbler wardrobe warm warrior wasp waste watch water wax
wealth weasel weather weave web wedding wedge weed weird welcome west wheat wheel whiff while whip whirl whisk white
why wicker widget width wife wild win winter wisdom wish witness wizard wolf woman wombat wonder wool work world worry
worth wreath wreck wren wrestle wrist wrong yacht yard yawn year yeast yellow yes yield yodel yoga yogurt yolk you
young youth zebra zenith zephyr zero zigzag zinc zip zipper zodiac zoo zoom zucchini
"""
WORDS = tuple(_TEXT.split())
